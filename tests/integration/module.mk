# The tests of make check.
integration_tests = \
	tests/integration/abi_built.sh \
	tests/integration/admin.py \
	tests/integration/api_conformance.py \
	tests/integration/cfg.py \
	tests/integration/cfg_compare.py \
	tests/integration/children.py \
	tests/integration/cmap_conformance.py \
	tests/integration/cmap_guarantees.py \
	tests/integration/cmap_types.py \
	tests/integration/config_files.py \
	tests/integration/confinement.py \
	tests/integration/corosync_program.py \
	tests/integration/containment.py \
	tests/integration/crash.py \
	tests/integration/create.py \
	tests/integration/day_two.py \
	tests/integration/dead_node.py \
	tests/integration/deaths.py \
	tests/integration/demo.sh \
	tests/integration/events.py \
	tests/integration/fencing.py \
	tests/integration/foreign_service.py \
	tests/integration/garbage.py \
	tests/integration/host_names.py \
	tests/integration/hostile_client.py \
	tests/integration/hostile_worker.py \
	tests/integration/inline_key.py \
	tests/integration/isolation.py \
	tests/integration/knet_links.py \
	tests/integration/live_keys.py \
	tests/integration/lock.py \
	tests/integration/lock_faults.py \
	tests/integration/lock_holders.py \
	tests/integration/log_hang.py \
	tests/integration/logs.py \
	tests/integration/long_token.py \
	tests/integration/lossy_links.py \
	tests/integration/pair_with_witness.py \
	tests/integration/manual_examples.py \
	tests/integration/membership_death.py \
	tests/integration/metrics.py \
	tests/integration/migration.py \
	tests/integration/mixed_knet.py \
	tests/integration/mixed_member.sh \
	tests/integration/mixed_representative.sh \
	tests/integration/monitoring.py \
	tests/integration/on_disk.py \
	tests/integration/pacemaker.py \
	tests/integration/mounts.py \
	tests/integration/poison.py \
	tests/integration/promises.py \
	tests/integration/quorum_conformance.py \
	tests/integration/quorum_device.py \
	tests/integration/quorum_mixed.py \
	tests/integration/quorum_options.py \
	tests/integration/quorum_tracking.py \
	tests/integration/reachability.py \
	tests/integration/rejoin.py \
	tests/integration/reload_keys.py \
	tests/integration/many_nodes.py \
	tests/integration/reload_outcome.py \
	tests/integration/replace_supervisor.py \
	tests/integration/resources.py \
	tests/integration/rsm_beginnings.py \
	tests/integration/rsm_linearizable.py \
	tests/integration/roles.py \
	tests/integration/sam_alone.py \
	tests/integration/sam_cluster.py \
	tests/integration/sam_healthy.py \
	tests/integration/sam_node.py \
	tests/integration/scheduling.py \
	tests/integration/service_manager.py \
	tests/integration/short_clients.py \
	tests/integration/shrinking_path.py \
	tests/integration/single_node.py \
	tests/integration/slow_reader.py \
	tests/integration/small_path.py \
	tests/integration/successors.py \
	tests/integration/suspend.py \
	tests/integration/transports.py \
	tests/integration/udps.py \
	tests/integration/unattended.py \
	tests/integration/views.py \
	tests/integration/what_corosync_starts.py \
	tests/integration/worker_deaths.py
TESTS += $(integration_tests) tests/integration/clients/escape_probe
dist_check_SCRIPTS += $(integration_tests)

# Scripts that those or tests/long.txt run, and data.
EXTRA_DIST += \
	tests/integration/.gitignore \
	tests/integration/abi.sh \
	tests/integration/clients/cmap_api.expected \
	tests/integration/clients/cmapctl_cases.sh \
	tests/integration/clients/greedy.py \
	tests/integration/clients/quorum_api.device.expected \
	tests/integration/clients/quorum_api.votes.expected \
	tests/integration/interrupted.py \
	tests/integration/mixed_ring.py \
	tests/integration/monitoring_rules.yml \
	tests/integration/quorum_options.expected \
	tests/integration/upgrade.py
EXTRA_DIST += tests/bench/sam.py

# The harness.
EXTRA_DIST += \
	tests/integration/harness/__init__.py \
	tests/integration/harness/build.py \
	tests/integration/harness/cases.py \
	tests/integration/harness/cluster.py \
	tests/integration/harness/confinement.py \
	tests/integration/harness/conformance.py \
	tests/integration/harness/loopback.py \
	tests/integration/harness/jitter.py \
	tests/integration/harness/losses.py \
	tests/integration/harness/outside_voter.py \
	tests/integration/harness/namespaces.py \
	tests/integration/harness/node.py \
	tests/integration/harness/pacemaker.py \
	tests/integration/harness/processes.py \
	tests/integration/harness/qdevice.py \
	tests/integration/harness/quorum.py \
	tests/integration/harness/rdma.py \
	tests/integration/harness/rsm.py \
	tests/integration/harness/sam.py \
	tests/integration/harness/sbd.py \
	tests/integration/harness/schema.py \
	tests/integration/harness/site.py \
	tests/integration/harness/traffic.py \
	tests/integration/harness/verdict.py \
	tests/integration/harness/witness.py

# The client programs. One without _SOURCES is built from NAME.c.
check_PROGRAMS += \
	tests/integration/clients/ask_as \
	tests/integration/clients/cfg_client \
	tests/integration/clients/cmap_api \
	tests/integration/clients/cmap_watch \
	tests/integration/clients/confdb_api \
	tests/integration/clients/cpg_api \
	tests/integration/clients/escape_probe \
	tests/integration/clients/fragile \
	tests/integration/clients/fragile_client \
	tests/integration/clients/hostile_client \
	tests/integration/clients/hostile_worker \
	tests/integration/clients/ordercheck \
	tests/integration/clients/quorum_api \
	tests/integration/clients/quorum_watch \
	tests/integration/clients/quorum_witness \
	tests/integration/clients/many_groups \
	tests/integration/clients/sam_app \
	tests/integration/clients/service_load \
	tests/integration/clients/silent \
	tests/integration/clients/slept
cpg_client_libs = libs/client/libcpg.la libs/client/libcorosync_common.la
tests_integration_clients_ask_as_SOURCES = tests/integration/clients/ask_as.cpp
tests_integration_clients_ask_as_LDADD = libs/ipc/libclient.la libs/ring/libring.la libs/base/libbase.la
tests_integration_clients_cfg_client_LDADD = libs/client/libcfg.la libs/client/libcorosync_common.la
tests_integration_clients_cmap_api_LDADD = libs/client/libcmap.la libs/client/libcorosync_common.la
tests_integration_clients_cmap_watch_LDADD = libs/client/libcmap.la libs/client/libcorosync_common.la
tests_integration_clients_confdb_api_LDADD = libs/client/libconfdb.la libs/client/libcorosync_common.la
tests_integration_clients_cpg_api_LDADD = $(cpg_client_libs)
tests_integration_clients_escape_probe_SOURCES = tests/integration/clients/escape_probe.cpp
tests_integration_clients_escape_probe_LDADD = libs/sandbox/libsandbox.la libs/ring/libring.la libs/base/libbase.la
tests_integration_clients_fragile_SOURCES = tests/integration/clients/fragile.cpp
tests_integration_clients_fragile_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/libs/worker/include
tests_integration_clients_fragile_LDADD = libs/worker/libmotet-service.la
tests_integration_clients_fragile_client_SOURCES = tests/integration/clients/fragile_client.cpp
tests_integration_clients_fragile_client_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/libs/worker/include
tests_integration_clients_fragile_client_LDADD = libs/worker/libmotet-service-client.la
tests_integration_clients_hostile_client_SOURCES = tests/integration/clients/hostile_client.cpp
tests_integration_clients_hostile_client_LDADD = libs/ring/libring.la libs/base/libbase.la
tests_integration_clients_hostile_worker_SOURCES = tests/integration/clients/hostile_worker.cpp
tests_integration_clients_hostile_worker_LDADD = $(WORKER_LIBS)
tests_integration_clients_ordercheck_LDADD = $(cpg_client_libs)
tests_integration_clients_quorum_api_LDADD = libs/client/libquorum.la libs/client/libvotequorum.la
tests_integration_clients_quorum_watch_LDADD = libs/client/libquorum.la libs/client/libvotequorum.la $(cpg_client_libs)
tests_integration_clients_many_groups_LDADD = $(cpg_client_libs)
tests_integration_clients_quorum_witness_LDADD = libs/client/libquorum.la $(cpg_client_libs)
tests_integration_clients_sam_app_LDADD = libs/client/libsam.la
tests_integration_clients_service_load_LDADD = libs/client/libcmap.la libs/client/libcpg.la libs/client/libcfg.la libs/client/libquorum.la libs/client/libvotequorum.la libs/client/libcorosync_common.la
tests_integration_clients_silent_LDADD = $(cpg_client_libs)
# A library to preload.
tests_integration_clients_slept_CFLAGS = $(AM_CFLAGS) -fPIC
tests_integration_clients_slept_LDFLAGS = -Wc,-shared
