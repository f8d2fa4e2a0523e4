# For make check: on loopback, as any user, with the option UNHURRIED and without a limit under 30 s.
quick_scripts = \
	tests/integration/administration/config_files.py \
	tests/integration/administration/help_pages.py \
	tests/integration/confdb/short_clients.py \
	tests/integration/incidents/why_files.py \
	tests/integration/libraries/abi_built.sh \
	tests/integration/libraries/own_runtime.py \
	tests/integration/membership/ring.py \
	tests/integration/quorum/quorum_tracking.py \
	tests/integration/quorum/witness_directory.py \
	tests/integration/quorum/witness_vote.py \
	tests/integration/reload/workers_after_reload.py \
	tests/integration/sam/sam_restart.py \
	tests/integration/security/control_characters.py \
	tests/integration/supervisor/killed_workers.py
TESTS += $(quick_scripts)

# For make check-cluster.
cluster_scripts = \
	tests/integration/administration/cluster_changes.py \
	tests/integration/administration/create.py \
	tests/integration/administration/on_disk.py \
	tests/integration/administration/unattended.py \
	tests/integration/administration/hardened.py \
	tests/integration/administration/users.py \
	tests/integration/administration/witness_commands.py \
	tests/integration/compatibility/corosync_program.py \
	tests/integration/compatibility/corosync_starts_last.py \
	tests/integration/compatibility/migration.py \
	tests/integration/compatibility/mixed_knet.py \
	tests/integration/compatibility/mixed_member.sh \
	tests/integration/compatibility/mixed_representative.sh \
	tests/integration/compatibility/way_back.py \
	tests/integration/compatibility/what_corosync_starts.py \
	tests/integration/confdb/cfg.py \
	tests/integration/confdb/cfg_compare.py \
	tests/integration/confdb/cmap_conformance.py \
	tests/integration/confdb/cmap_guarantees.py \
	tests/integration/confdb/cmap_types.py \
	tests/integration/confdb/live_keys.py \
	tests/integration/cpg/api_conformance.py \
	tests/integration/cpg/bursts.py \
	tests/integration/cpg/demo.sh \
	tests/integration/cpg/slow_reader.py \
	tests/integration/libraries/foreign_service.py \
	tests/integration/libraries/manual_examples.py \
	tests/integration/libraries/programming_pages.py \
	tests/integration/libraries/users_compiler.py \
	tests/integration/locks/lock.py \
	tests/integration/locks/lock_faults.py \
	tests/integration/locks/lock_holders.py \
	tests/integration/membership/containment.py \
	tests/integration/membership/dead_node.py \
	tests/integration/membership/deaths.py \
	tests/integration/membership/long_token.py \
	tests/integration/membership/many_nodes.py \
	tests/integration/membership/membership_death.py \
	tests/integration/membership/rejoin.py \
	tests/integration/membership/scheduling.py \
	tests/integration/incidents/why_search.py \
	tests/integration/monitoring/events.py \
	tests/integration/monitoring/health_search.py \
	tests/integration/monitoring/warnings_of_a_node.py \
	tests/integration/monitoring/log_hang.py \
	tests/integration/monitoring/logs.py \
	tests/integration/monitoring/metrics.py \
	tests/integration/monitoring/monitoring.py \
	tests/integration/monitoring/views.py \
	tests/integration/monitoring/without_ssh.py \
	tests/integration/incidents/kernel_lines.py \
	tests/integration/pacemaker/fencing.py \
	tests/integration/pacemaker/pacemaker.py \
	tests/integration/quorum/pair_with_witness.py \
	tests/integration/quorum/witness_changes.py \
	tests/integration/security/small_machines.py \
	tests/integration/quorum/lease_waits.py \
	tests/integration/quorum/promises.py \
	tests/integration/quorum/quorum_conformance.py \
	tests/integration/quorum/quorum_device.py \
	tests/integration/quorum/extra_info.py \
	tests/integration/quorum/quorum_mixed.py \
	tests/integration/administration/conversion.py \
	tests/integration/security/report_values.py \
	tests/integration/security/silent_file.py \
	tests/integration/security/unused_key_scripts.py \
	tests/integration/quorum/quorum_options.py \
	tests/integration/quorum/reasons.py \
	tests/integration/quorum/reachability.py \
	tests/integration/quorum/suspend.py \
	tests/integration/reload/link_trial.py \
	tests/integration/reload/move_network.py \
	tests/integration/reload/key_steps.py \
	tests/integration/reload/reload_keys.py \
	tests/integration/reload/reload_outcome.py \
	tests/integration/reload/restart_keys.py \
	tests/integration/rsm/rsm_beginnings.py \
	tests/integration/rsm/rsm_directories.py \
	tests/integration/rsm/rsm_linearizable.py \
	tests/integration/sam/sam_alone.py \
	tests/integration/sam/sam_cluster.py \
	tests/integration/sam/sam_healthy.py \
	tests/integration/sam/sam_node.py \
	tests/integration/security/confinement.py \
	tests/integration/security/foreign_links.py \
	tests/integration/security/hostile_client.py \
	tests/integration/security/hostile_worker.py \
	tests/integration/security/inline_key.py \
	tests/integration/security/isolation.py \
	tests/integration/security/old_keys.py \
	tests/integration/security/roles.py \
	tests/integration/supervisor/admin.py \
	tests/integration/supervisor/children.py \
	tests/integration/supervisor/crash.py \
	tests/integration/supervisor/late_processes.py \
	tests/integration/supervisor/memory.py \
	tests/integration/supervisor/mounts.py \
	tests/integration/supervisor/poison.py \
	tests/integration/supervisor/replace_supervisor.py \
	tests/integration/supervisor/installation.py \
	tests/integration/supervisor/resources.py \
	tests/integration/supervisor/service_manager.py \
	tests/integration/supervisor/single_node.py \
	tests/integration/supervisor/traced_children.py \
	tests/integration/supervisor/worker_deaths.py \
	tests/integration/transports/address_families.py \
	tests/integration/transports/garbage.py \
	tests/integration/transports/host_names.py \
	tests/integration/transports/knet_at_rest.py \
	tests/integration/transports/knet_links.py \
	tests/integration/transports/lossy_links.py \
	tests/integration/transports/lost_frames.py \
	tests/integration/transports/names_ahead.py \
	tests/integration/transports/both_transports.py \
	tests/integration/transports/relay.py \
	tests/integration/pacemaker/cluster_check.py \
	tests/integration/monitoring/full_pools.py \
	tests/integration/transports/second_link.py \
	tests/integration/transports/shrinking_path.py \
	tests/integration/transports/small_path.py \
	tests/integration/transports/transports.py \
	tests/integration/transports/udps.py
cluster_tests += $(cluster_scripts) tests/integration/clients/escape_probe
dist_check_SCRIPTS += $(quick_scripts) $(cluster_scripts)

# Scripts that those or tests/long.txt run, and data.
EXTRA_DIST += \
	tests/integration/.gitignore \
	tests/integration/libraries/abi.sh \
	tests/integration/clients/cmap_api.expected \
	tests/integration/clients/cmapctl_cases.sh \
	tests/integration/clients/greedy.py \
	tests/integration/clients/odd_names.py \
	tests/integration/clients/other_runtime.cpp \
	tests/integration/clients/own_allocator.cpp \
	tests/integration/clients/quorum_api.device.expected \
	tests/integration/clients/quorum_api.votes.expected \
	tests/integration/administration/interrupted.py \
	tests/integration/compatibility/mixed_ring.py \
	tests/integration/monitoring/monitoring_rules.yml \
	tests/integration/quorum/quorum_options.expected \
	tests/integration/compatibility/upgrade.py
EXTRA_DIST += tests/bench/sam.py tests/integration/monitoring/notifications.py tests/integration/transports/torture.py

# The harness.
EXTRA_DIST += \
	tests/integration/harness/__init__.py \
	tests/integration/harness/adapters.py \
	tests/integration/harness/build.py \
	tests/integration/harness/cases.py \
	tests/integration/harness/children.py \
	tests/integration/harness/cluster.py \
	tests/integration/harness/confinement.py \
	tests/integration/harness/conformance.py \
	tests/integration/harness/emulated.py \
	tests/integration/harness/loopback.py \
	tests/integration/harness/jitter.py \
	tests/integration/harness/losses.py \
	tests/integration/incidents/faults.py \
	tests/integration/incidents/machine.py \
	tests/integration/incidents/scene.py \
	tests/integration/harness/outside_voter.py \
	tests/integration/harness/own_witness.py \
	tests/integration/harness/namespaces.py \
	tests/integration/harness/node.py \
	tests/integration/harness/pacemaker.py \
	tests/integration/harness/processes.py \
	tests/integration/harness/prometheus.py \
	tests/integration/harness/qdevice.py \
	tests/integration/harness/quorum.py \
	tests/integration/harness/reasons.py \
	tests/integration/harness/rdma.py \
	tests/integration/harness/rsm.py \
	tests/integration/harness/sam.py \
	tests/integration/harness/fenced.py \
	tests/integration/harness/sbd.py \
	tests/integration/harness/schema.py \
	tests/integration/harness/site.py \
	tests/integration/harness/stalls.py \
	tests/integration/harness/traffic.py \
	tests/integration/harness/verdict.py \
	tests/integration/harness/witness.py

# The client programs. One without _SOURCES is built from NAME.c.
check_PROGRAMS += \
	tests/integration/clients/ask_as \
	tests/integration/clients/burst \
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
	tests/integration/clients/rsm_throws \
	tests/integration/clients/sam_app \
	tests/integration/clients/service_load \
	tests/integration/clients/silent \
	tests/integration/clients/slept \
	tests/integration/clients/slewed
cpg_client_libs = libs/client/libcpg.la libs/client/libcorosync_common.la
tests_integration_clients_ask_as_SOURCES = tests/integration/clients/ask_as.cpp
tests_integration_clients_ask_as_LDADD = libs/ipc/libclient.la libs/ring/libring.la libs/base/libbase.la
tests_integration_clients_burst_SOURCES = tests/integration/clients/burst.cpp
tests_integration_clients_burst_LDADD = $(cpg_client_libs)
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
tests_integration_clients_rsm_throws_SOURCES = tests/integration/clients/rsm_throws.cpp
tests_integration_clients_rsm_throws_LDADD = libs/client/libmotet-rsm.la libs/client/libcorosync_common.la
tests_integration_clients_sam_app_LDADD = libs/client/libsam.la
tests_integration_clients_service_load_LDADD = libs/client/libcmap.la libs/client/libcpg.la libs/client/libcfg.la libs/client/libquorum.la libs/client/libvotequorum.la libs/client/libcorosync_common.la
tests_integration_clients_silent_LDADD = $(cpg_client_libs)
# Libraries to preload.
tests_integration_clients_slewed_CFLAGS = $(AM_CFLAGS) -fPIC
tests_integration_clients_slewed_LDFLAGS = -Wc,-shared
tests_integration_clients_slept_CFLAGS = $(AM_CFLAGS) -fPIC
tests_integration_clients_slept_LDFLAGS = -Wc,-shared
