# The simulator, its proof, and what of it belongs to `make check` and `make check-cluster`.
tests_sim_sources = tests/sim/check_delivery.cpp tests/sim/check_order.cpp tests/sim/check_pairs.cpp tests/sim/check_views.cpp \
	tests/sim/checkers.h tests/sim/client.cpp tests/sim/client.h tests/sim/content.cpp tests/sim/content.h tests/sim/draw.cpp \
	tests/sim/history.cpp tests/sim/history.h tests/sim/key_slots.h tests/sim/keys.cpp tests/sim/keys.h tests/sim/mutator.h tests/sim/network.cpp tests/sim/network.h \
	tests/sim/observer.cpp tests/sim/observer.h tests/sim/plan.cpp tests/sim/plan.h tests/sim/prng.h tests/sim/queue.h \
	tests/sim/run.cpp tests/sim/run.h tests/sim/worker.cpp tests/sim/worker.h tests/sim/world.cpp tests/sim/world.h \
	tests/sim/world_end.cpp tests/sim/world_node.cpp tests/sim/draw_lasting.cpp tests/sim/draw_load.cpp tests/sim/promises.cpp tests/sim/promises.h \
	tests/sim/quorum_worker.cpp tests/sim/quorum_worker.h tests/sim/file.cpp tests/sim/file.h tests/sim/world_files.cpp tests/sim/draw_operation.cpp \
	tests/sim/world_processors.cpp tests/sim/links.cpp tests/sim/links.h tests/sim/arbiter.h tests/sim/disk.h tests/sim/draw_sites.cpp tests/sim/story.h \
	tests/sim/processes.cpp tests/sim/processes.h tests/sim/plain_worker.h tests/sim/world_processes.cpp tests/sim/draw_processes.cpp supervisor/children/state.cpp \
	tests/sim/addresses.cpp tests/sim/addresses.h tests/sim/draw_leases.cpp tests/sim/draw_reloads.cpp tests/sim/draw_rollbacks.cpp tests/sim/draw_witness.cpp tests/sim/witness.cpp tests/sim/witness.h \
	tests/sim/graphs.cpp tests/sim/graphs.h tests/sim/world_parts.cpp tests/sim/draw_long_frames.cpp tests/sim/world_departures.cpp tests/sim/draw_knet.cpp tests/sim/knet.cpp tests/sim/knet.h tests/sim/libknet.cpp tests/sim/libknet.h tests/sim/libknet_paths.cpp tests/sim/world_knet.cpp
tests_sim_libs = membership/transport/knet/core/libknetcore.la $(udps_objects) membership/transport/common/libcommon.la libs/net/libnet.la membership/trial/libtrial.la witness/libcore.la membership/node/libnode.la membership/sync/libsync.la membership/totem/libtotem.la workers/cpg/libcore.la workers/quorum/libquorum_worker.la workers/quorum/libcore.la workers/confdb/libcfg_core.la \
	$(WORKER_LIBS)

check_LTLIBRARIES += tests/sim/libsim.la
tests_sim_libsim_la_SOURCES = $(tests_sim_sources)

check_PROGRAMS += tests/sim/sim tests/sim/sim_count tests/sim/sim_mutants tests/sim/sim_speed
tests_sim_sim_speed_SOURCES = tests/sim/main/sim_speed.cpp
tests_sim_sim_speed_LDADD = tests/sim/libsim.la $(tests_sim_libs)
tests_sim_sim_count_SOURCES = tests/sim/main/sim_count.cpp
tests_sim_sim_count_LDADD = tests/sim/libsim.la $(tests_sim_libs)
tests_sim_sim_SOURCES = tests/sim/main/sim.cpp
tests_sim_sim_LDADD = tests/sim/libsim.la $(tests_sim_libs)
tests_sim_sim_mutants_SOURCES = tests/sim/main/sim_mutants.cpp
tests_sim_sim_mutants_LDADD = tests/sim/libsim.la $(tests_sim_libs)
# With the shared runtime of the sanitizers, a run takes a quarter longer.
tests_sim_sim_LDFLAGS = $(STATIC_SANITIZERS)
tests_sim_sim_mutants_LDFLAGS = $(STATIC_SANITIZERS)

if HAVE_RDMA
# It brings its own librdmacm and libibverbs.
check_LTLIBRARIES += tests/sim/fabric/libfabricmodel.la
tests_sim_fabric_libfabricmodel_la_SOURCES = tests/sim/fabric/faults.cpp tests/sim/fabric/faults.h tests/sim/fabric/ibverbs.cpp tests/sim/fabric/libc.cpp \
	tests/sim/fabric/model.cpp tests/sim/fabric/model.h tests/sim/fabric/rdmacm.cpp
tests_sim_fabric_libs = tests/sim/fabric/libfabricmodel.la membership/transport/rdma/libmotetrdma.la membership/transport/sealed/libsealed.la libs/seal/libseal.la \
	membership/transport/common/libcommon.la libs/net/libnet.la membership/node/libnode.la membership/sync/libsync.la membership/totem/libtotem.la \
	libs/wire/libwire.la libs/loop/libloop.la libs/base/libbase.la -lcrypto
check_PROGRAMS += tests/sim/fabric/fabric
tests_sim_fabric_fabric_SOURCES = tests/sim/fabric/main.cpp tests/sim/fabric/member.cpp tests/sim/fabric/member.h tests/sim/fabric/scenarios.h
tests_sim_fabric_fabric_LDADD = $(tests_sim_fabric_libs)
TESTS += tests/sim/fabric/fabric
endif

TESTS += tests/sim/scenarios.sh tests/sim/seeds.sh
cluster_tests += tests/sim/count.sh tests/sim/sim_mutants tests/sim/large.sh tests/sim/more_seeds.sh
dist_check_SCRIPTS += tests/sim/count.sh tests/sim/scenarios.sh tests/sim/large.sh tests/sim/seeds.sh tests/sim/more_seeds.sh tests/sim/fresh_seeds.sh
EXTRA_DIST += tests/sim/scenarios tests/sim/large tests/sim/README.md tests/sim/fabric/README.md
