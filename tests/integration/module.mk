check_PROGRAMS += tests/integration/ordercheck tests/integration/silent tests/integration/cpg_api tests/integration/hostile_client tests/integration/cfg_client
tests_integration_ordercheck_SOURCES = tests/integration/ordercheck.c
tests_integration_ordercheck_LDADD = libs/client/libcpg.la libs/client/libcorosync_common.la
tests_integration_silent_SOURCES = tests/integration/silent.c
tests_integration_silent_LDADD = libs/client/libcpg.la libs/client/libcorosync_common.la
tests_integration_cpg_api_SOURCES = tests/integration/cpg_api.c
tests_integration_cpg_api_LDADD = libs/client/libcpg.la libs/client/libcorosync_common.la
tests_integration_hostile_client_SOURCES = tests/integration/hostile_client.cpp
tests_integration_cfg_client_SOURCES = tests/integration/cfg_client.c
tests_integration_cfg_client_LDADD = libs/client/libcfg.la libs/client/libcorosync_common.la
tests_integration_hostile_client_LDADD = libs/ring/libring.la libs/base/libbase.la
check_PROGRAMS += tests/integration/hostile_worker
tests_integration_hostile_worker_SOURCES = tests/integration/hostile_worker.cpp
tests_integration_hostile_worker_LDADD = $(WORKER_LIBS)
check_PROGRAMS += tests/integration/escape_probe
tests_integration_escape_probe_SOURCES = tests/integration/escape_probe.cpp
tests_integration_escape_probe_LDADD = libs/sandbox/libsandbox.la libs/ring/libring.la libs/base/libbase.la
TESTS += tests/integration/escape_probe
check_PROGRAMS += tests/integration/service_load
tests_integration_service_load_SOURCES = tests/integration/service_load.c
tests_integration_service_load_LDADD = libs/client/libcmap.la libs/client/libcpg.la libs/client/libcfg.la libs/client/libquorum.la libs/client/libvotequorum.la libs/client/libcorosync_common.la
check_PROGRAMS += tests/integration/fragile tests/integration/fragile_client
tests_integration_fragile_SOURCES = tests/integration/fragile.cpp
tests_integration_fragile_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/libs/worker/include
tests_integration_fragile_LDADD = libs/worker/libmotet-service.la
tests_integration_fragile_client_SOURCES = tests/integration/fragile_client.cpp
tests_integration_fragile_client_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/libs/worker/include
tests_integration_fragile_client_LDADD = libs/worker/libmotet-service-client.la

check_PROGRAMS += tests/integration/cmap_api tests/integration/confdb_api tests/integration/cmap_watch
tests_integration_cmap_api_SOURCES = tests/integration/cmap_api.c
tests_integration_cmap_api_LDADD = libs/client/libcmap.la libs/client/libcorosync_common.la
tests_integration_confdb_api_SOURCES = tests/integration/confdb_api.c
tests_integration_confdb_api_LDADD = libs/client/libconfdb.la libs/client/libcorosync_common.la
tests_integration_cmap_watch_SOURCES = tests/integration/cmap_watch.c
tests_integration_cmap_watch_LDADD = libs/client/libcmap.la libs/client/libcorosync_common.la

# One line each: a test stands alone.
integration_tests =
integration_tests += tests/integration/cfg.py
integration_tests += tests/integration/mixed_representative.sh
integration_tests += tests/integration/mixed_member.sh
integration_tests += tests/integration/demo.sh
integration_tests += tests/integration/abi_built.sh
integration_tests += tests/integration/cfg_compare.py
integration_tests += tests/integration/scheduling.py
integration_tests += tests/integration/single_node.py
integration_tests += tests/integration/api_conformance.py
integration_tests += tests/integration/hostile_client.py
integration_tests += tests/integration/slow_reader.py
integration_tests += tests/integration/children.py
integration_tests += tests/integration/crash.py
integration_tests += tests/integration/membership_death.py
integration_tests += tests/integration/transports.py
integration_tests += tests/integration/garbage.py
integration_tests += tests/integration/confinement.py
integration_tests += tests/integration/replace_supervisor.py
integration_tests += tests/integration/mixed_knet.py
integration_tests += tests/integration/knet_links.py
integration_tests += tests/integration/migration.py
integration_tests += tests/integration/cmap_conformance.py
integration_tests += tests/integration/cmap_guarantees.py
integration_tests += tests/integration/foreign_service.py
integration_tests += tests/integration/events.py
integration_tests += tests/integration/hostile_worker.py
integration_tests += tests/integration/poison.py
integration_tests += tests/integration/worker_deaths.py
integration_tests += tests/integration/pacemaker.py
integration_tests += tests/integration/fencing.py
EXTRA_DIST += tests/integration/pacemaker_node.py
EXTRA_DIST += tests/integration/sbd_node.py
integration_tests += tests/integration/metrics.py
integration_tests += tests/integration/live_keys.py
EXTRA_DIST += tests/integration/abi.sh tests/integration/cmap_api.expected tests/integration/cmapctl_cases.sh
dist_check_SCRIPTS += $(integration_tests)
EXTRA_DIST += tests/integration/knet_cluster.py tests/integration/nodes.py tests/integration/verdict.py tests/integration/loopback.py tests/integration/mixed_ring.py
TESTS += $(integration_tests)
check_PROGRAMS += tests/integration/quorum_watch
tests_integration_quorum_watch_SOURCES = tests/integration/quorum_watch.c
tests_integration_quorum_watch_LDADD = libs/client/libquorum.la libs/client/libvotequorum.la libs/client/libcpg.la libs/client/libcorosync_common.la
dist_check_SCRIPTS += tests/integration/quorum_mixed.py tests/integration/quorum_device.py tests/integration/quorum_tracking.py
TESTS += tests/integration/quorum_mixed.py tests/integration/quorum_device.py tests/integration/quorum_tracking.py

check_PROGRAMS += tests/integration/quorum_api
tests_integration_quorum_api_SOURCES = tests/integration/quorum_api.c
tests_integration_quorum_api_LDADD = libs/client/libquorum.la libs/client/libvotequorum.la
dist_check_SCRIPTS += tests/integration/quorum_options.py tests/integration/quorum_conformance.py
TESTS += tests/integration/quorum_options.py tests/integration/quorum_conformance.py
EXTRA_DIST += tests/integration/quorum_options.expected tests/integration/quorum_api.votes.expected tests/integration/quorum_api.device.expected
EXTRA_DIST += tests/integration/quorumlib.py
# libsam and the sam worker.
check_PROGRAMS += tests/integration/sam_app
tests_integration_sam_app_SOURCES = tests/integration/sam_app.c
tests_integration_sam_app_LDADD = libs/client/libsam.la

sam_tests = tests/integration/sam_alone.py tests/integration/sam_node.py tests/integration/sam_cluster.py tests/integration/resources.py
dist_check_SCRIPTS += $(sam_tests)
TESTS += $(sam_tests)
EXTRA_DIST += tests/bench/sam.py tests/integration/lifeline.py
# Tests of the sealed UDP transport.
dist_check_SCRIPTS += tests/integration/udps.py
TESTS += tests/integration/udps.py
# Tests of what motetctl shows.
dist_check_SCRIPTS += tests/integration/views.py
TESTS += tests/integration/views.py
# Tests of configuration files and motetctl's help with them.
dist_check_SCRIPTS += tests/integration/config_files.py tests/integration/create.py
TESTS += tests/integration/config_files.py tests/integration/create.py
# Tests of the ring and its members.
dist_check_SCRIPTS += tests/integration/reachability.py
TESTS += tests/integration/reachability.py
check_PROGRAMS += tests/integration/quorum_witness
tests_integration_quorum_witness_SOURCES = tests/integration/quorum_witness.c
tests_integration_quorum_witness_LDADD = libs/client/libquorum.la libs/client/libcpg.la libs/client/libcorosync_common.la
dist_check_SCRIPTS += tests/integration/promises.py tests/integration/upgrade.py
TESTS += tests/integration/promises.py
EXTRA_DIST += tests/integration/cases.py tests/integration/witness.py
# Tests of the services.
dist_check_SCRIPTS += tests/integration/monitoring.py
TESTS += tests/integration/monitoring.py
EXTRA_DIST += tests/integration/monitoring_rules.yml
dist_check_SCRIPTS += tests/integration/successors.py
TESTS += tests/integration/successors.py
# Tests of rings, clients and workers.
# Tests of the service manager, logs and the programs beside the daemon.
dist_check_SCRIPTS += tests/integration/service_manager.py tests/integration/logs.py tests/integration/log_hang.py tests/integration/corosync_program.py tests/integration/inline_key.py
TESTS += tests/integration/service_manager.py tests/integration/logs.py tests/integration/log_hang.py tests/integration/corosync_program.py tests/integration/inline_key.py
# Tests of the networks' libraries and the sandbox on other releases.
dist_check_SCRIPTS += tests/integration/dead_node.py tests/integration/deaths.py tests/integration/small_path.py
TESTS += tests/integration/dead_node.py tests/integration/deaths.py tests/integration/small_path.py
