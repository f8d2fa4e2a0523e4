noinst_LTLIBRARIES += membership/transport/common/libcommon.la
membership_transport_common_libcommon_la_SOURCES = membership/transport/key.cpp membership/transport/key.h membership/transport/common/guard.cpp membership/transport/common/guard.h \
	membership/transport/common/watch.cpp membership/transport/common/watch.h membership/transport/common/segments.cpp \
	membership/transport/common/segments.h membership/transport/configs.h membership/transport/key_change.h membership/transport/key_holder.h
# The simulator runs it too, also where there is no libknet.
noinst_LTLIBRARIES += membership/transport/knet/core/libknetcore.la
membership_transport_knet_core_libknetcore_la_SOURCES = membership/transport/knet/core/complaints.h membership/transport/knet/core/config.h \
	membership/transport/knet/core/detour.h membership/transport/knet/core/link_control.h membership/transport/knet/core/links.cpp \
	membership/transport/knet/core/links.h membership/transport/knet/core/orders.h membership/transport/knet/core/path_search.cpp \
	membership/transport/knet/core/path_search.h membership/transport/knet/core/ping_pace.h membership/transport/knet/core/router.h \
	membership/transport/knet/core/stale_numbers.h
if HAVE_KNET
noinst_LTLIBRARIES += membership/transport/knet/libmotetknet.la
membership_transport_knet_libmotetknet_la_SOURCES = membership/transport/knet/handle.cpp membership/transport/knet/handle.h \
	membership/transport/knet/knet.cpp membership/transport/knet/knet.h membership/transport/knet/notes.cpp membership/transport/knet/notes.h \
	membership/transport/knet/compression.cpp membership/transport/knet/compression.h \
	membership/transport/knet/note_reader.cpp membership/transport/knet/note_reader.h \
	membership/transport/knet/link_setter.cpp membership/transport/knet/link_setter.h membership/transport/knet/send_progress.h
membership_transport_knet_libmotetknet_la_LIBADD = membership/transport/knet/core/libknetcore.la
knet_objects = membership/transport/knet/libmotetknet.la $(KNET_LIBS)
endif

# Also what uses libcrypto: it comes behind the transports that need it.
noinst_LTLIBRARIES += membership/transport/sealed/libsealed.la
membership_transport_sealed_libsealed_la_SOURCES = membership/transport/sealed/greeting.cpp membership/transport/sealed/greeting.h \
	membership/transport/sealed/incarnation.cpp membership/transport/sealed/incarnation.h membership/transport/sealed/keyring.h \
	membership/transport/sealed/session.cpp membership/transport/sealed/session.h

noinst_LTLIBRARIES += membership/transport/udps/libmotetudps.la
membership_transport_udps_libmotetudps_la_SOURCES = membership/transport/udps/core.cpp membership/transport/udps/core.h \
	membership/transport/udps/core_links.cpp membership/transport/udps/core_renewal.cpp \
	membership/transport/udps/choice.cpp membership/transport/udps/choice.h \
	membership/transport/udps/dual_transport.cpp membership/transport/udps/dual_transport.h \
	membership/transport/udps/network.h membership/transport/udps/reassembly.cpp membership/transport/udps/reassembly.h \
	membership/transport/udps/path.cpp membership/transport/udps/path.h membership/transport/udps/sockets.cpp membership/transport/udps/sockets.h \
	membership/transport/udps/udps.cpp membership/transport/udps/udps.h membership/transport/udps/wire.cpp membership/transport/udps/wire.h
udps_objects = membership/transport/udps/libmotetudps.la membership/transport/sealed/libsealed.la libs/seal/libseal.la -lcrypto

if HAVE_RDMA
noinst_LTLIBRARIES += membership/transport/rdma/libmotetrdma.la
membership_transport_rdma_libmotetrdma_la_SOURCES = membership/transport/rdma/fabric.h membership/transport/rdma/link.cpp \
	membership/transport/rdma/link.h membership/transport/rdma/link_traffic.cpp membership/transport/rdma/peer.cpp membership/transport/rdma/peer.h \
	membership/transport/rdma/protocol.h membership/transport/rdma/rdma.cpp membership/transport/rdma/rdma.h membership/transport/rdma/slots.h \
	membership/transport/rdma/verbs.cpp membership/transport/rdma/binding.cpp membership/transport/rdma/binding.h \
	membership/transport/rdma/link_group.cpp membership/transport/rdma/path.h
rdma_objects = membership/transport/rdma/libmotetrdma.la $(RDMA_LIBS)
endif

include membership/totem/module.mk
include membership/leases/module.mk
include membership/detector/module.mk

noinst_LTLIBRARIES += membership/sync/libsync.la membership/node/libnode.la
membership_sync_libsync_la_SOURCES = membership/sync/sync.cpp membership/sync/sync.h
membership_node_libnode_la_SOURCES = membership/node/node.cpp membership/node/node.h membership/node/ring_reserve.h membership/node/node_leases.cpp \
	membership/node/config.h membership/node/state.h membership/node/member_log.h membership/node/held_step.cpp membership/node/held_step.h \
	membership/node/rollback.cpp membership/node/lifecycle.cpp membership/node/lifecycle.h membership/node/stale_view.h membership/node/sync_limit.h membership/node/workers.cpp membership/node/workers.h
membership_node_libnode_la_LIBADD = membership/detector/libdetector.la libs/witness/libmessages.la

noinst_LTLIBRARIES += membership/trial/libtrial.la
membership_trial_libtrial_la_SOURCES = membership/trial/probe.cpp membership/trial/probe.h membership/trial/trial.cpp membership/trial/trial.h

pkglibexec_PROGRAMS += motet-membership
motet_membership_SOURCES = membership/process/hints.h membership/process/inquiries.cpp membership/process/link_trial.cpp membership/process/main.cpp \
	membership/process/open_transport.cpp membership/process/outbox.h membership/process/process.cpp \
	membership/process/process.h membership/process/reconfigure.cpp membership/process/settings.cpp \
	membership/process/settings.h membership/process/slow_start.h membership/process/standstill.h \
	membership/process/start_up.cpp membership/process/yield_policy.h \
	membership/workers/worker_link.cpp membership/workers/worker_link.h membership/workers/worker_links.cpp \
	membership/workers/worker_links.h \
	membership/addresses/address_choice.cpp membership/addresses/address_choice.h membership/addresses/addresses.cpp \
	membership/addresses/addresses.h membership/addresses/lookups.h membership/addresses/other_family.cpp \
	membership/addresses/other_family.h \
	membership/store/grant_file.cpp membership/store/grant_file.h membership/store/ring_file.cpp \
	membership/store/ring_file.h membership/store/witness_file.cpp membership/store/witness_file.h \
	membership/witness/witness_contact.cpp membership/witness/witness_contact.h \
	membership/observers/early_warnings.cpp membership/observers/early_warnings.h membership/observers/evidence/contact.h \
	membership/observers/evidence/interfaces.cpp membership/observers/evidence/interfaces.h membership/observers/evidence/recorder.cpp \
	membership/observers/evidence/recorder.h membership/observers/heard.h membership/observers/loss_meter.h \
	membership/observers/near_misses.h membership/observers/parts_watch.cpp membership/observers/parts_watch.h \
	membership/observers/reporting.cpp membership/observers/reporting.h \
	membership/observers/slew_meter.h membership/observers/status.cpp membership/observers/status.h \
	membership/observers/status_values.cpp membership/observers/status_values.h membership/observers/wait_lines.cpp \
	membership/observers/wait_lines.h membership/observers/watched_lines.cpp membership/observers/watched_lines.h \
	membership/trial/sockets.cpp membership/trial/sockets.h \
	membership/transport/transport.h membership/transport/udp/udp.cpp membership/transport/udp/udp.h
motet_membership_LDADD = membership/trial/libtrial.la libs/witness/libchannel.la $(knet_objects) $(rdma_objects) $(udps_objects) membership/transport/common/libcommon.la libs/net/libnet.la membership/node/libnode.la membership/sync/libsync.la membership/totem/libtotem.la \
	libs/feed/libfeed.la libs/ring/libring.la libs/config/libconfig.la libs/control/libcontrol.la \
	libs/metrics/libmetrics.la libs/sandbox/libsandbox.la libs/loop/libloop.la libs/wire/libwire.la libs/base/libbase.la $(SECCOMP_LIBS) $(CAPNG_LIBS)
