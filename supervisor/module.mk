# motet, the supervisor. Its state machine and small parts are a library of their own so that the tests can have them.
noinst_LTLIBRARIES += supervisor/libsupervisor.la
supervisor_libsupervisor_la_SOURCES = supervisor/access.cpp supervisor/access.h supervisor/audit.cpp supervisor/audit.h supervisor/ledger.cpp supervisor/ledger.h supervisor/capabilities.cpp supervisor/capabilities.h supervisor/child.cpp supervisor/child.h \
	supervisor/clients.cpp supervisor/configuration.cpp supervisor/configuration.h supervisor/control.cpp supervisor/control.h \
	supervisor/daemon.cpp supervisor/daemon.h supervisor/events.cpp supervisor/events.h supervisor/kernel_log.cpp supervisor/kernel_log.h supervisor/fdstore.cpp supervisor/fdstore.h supervisor/state_dir.cpp supervisor/state_dir.h supervisor/event_kinds.cpp supervisor/event_kinds.h supervisor/keyfile.cpp supervisor/keyfile.h \
	supervisor/live.cpp supervisor/flight_data.cpp supervisor/log_files.cpp supervisor/log_files.h supervisor/logging.cpp supervisor/logging.h supervisor/as_corosync.cpp supervisor/as_corosync.h supervisor/metrics_socket.cpp supervisor/metrics_socket.h supervisor/notify.cpp supervisor/notify.h supervisor/options.cpp \
	supervisor/options.h supervisor/plan.cpp supervisor/plan.h supervisor/quarters.cpp supervisor/quarters.h supervisor/reconfigure.cpp supervisor/replace.cpp supervisor/take_over.cpp supervisor/take_over.h supervisor/remembered.cpp supervisor/remembered.h supervisor/report.cpp \
	supervisor/runtime_dir.cpp supervisor/runtime_dir.h \
	supervisor/scheduling.cpp supervisor/scheduling.h supervisor/spawn.cpp supervisor/spawn.h supervisor/state.cpp supervisor/state.h supervisor/subsystems.cpp supervisor/subsystems.h supervisor/supervisor.cpp \
	supervisor/deaths.cpp supervisor/health.cpp supervisor/launch.cpp supervisor/messages.cpp supervisor/cpu_group.cpp supervisor/cpu_group.h supervisor/oom.cpp supervisor/oom.h supervisor/parts.h supervisor/permissions.cpp supervisor/permissions.h supervisor/stall.h \
	supervisor/supervisor.h supervisor/urgency.h supervisor/watchdog.cpp supervisor/watchdog.h supervisor/writer.cpp supervisor/writer.h supervisor/namesake.cpp supervisor/feeding.cpp
supervisor_libsupervisor_la_LIBADD = libs/config/libconfig.la libs/control/libcontrol.la libs/metrics/libmetrics.la \
	libs/ring/libring.la libs/loop/libloop.la libs/sandbox/libsandbox.la libs/base/libbase.la libs/base/libversion.la $(QB_LIBS) -ldl

sbin_PROGRAMS += motet
motet_SOURCES = supervisor/main.cpp
motet_LDADD = supervisor/libsupervisor.la
pkglibexec_PROGRAMS += motet-namesake
motet_namesake_SOURCES = supervisor/namesake_main.cpp
dist_man8_MANS = docs/man/motet.8 docs/man/motetctl.8 docs/man/corosync.8 docs/man/corosync-blackbox.8
# motet does what that program does when it is called so.
install-exec-hook:
	cd $(DESTDIR)$(sbindir) && $(LN_S) -f motet corosync
uninstall-hook:
	rm -f $(DESTDIR)$(sbindir)/corosync $(DESTDIR)$(systemdunitdir)/motet.service

bin_PROGRAMS += corosync-blackbox
corosync_blackbox_SOURCES = tools/corosync_blackbox.cpp
corosync_blackbox_LDADD = tools/libtools.la $(QB_LIBS)

# For the service manager: unit, users, directories.
systemdunitdir = $(prefix)/lib/systemd/system
nodist_systemdunit_DATA = etc/systemd/corosync.service
dist_systemdunit_DATA = etc/systemd/motet-await-reset.service
# Where motet.service was once the unit itself, enabling it has made the opposite link, and the two would lead to each other.
install-data-hook:
	cd $(DESTDIR)$(systemdunitdir) && $(LN_S) -f corosync.service motet.service
	link=$(DESTDIR)/etc/systemd/system/corosync.service; case "$$(readlink $$link)" in */motet.service) rm $$link ;; esac
sysusersdir = $(prefix)/lib/sysusers.d
dist_sysusers_DATA = etc/systemd/sysusers.d/motet.conf
tmpfilesdir = $(prefix)/lib/tmpfiles.d
dist_tmpfiles_DATA = etc/systemd/tmpfiles.d/motet.conf
etc/systemd/corosync.service: etc/systemd/corosync.service.in GNUmakefile
	$(AM_V_GEN)$(MKDIR_P) etc/systemd && sed -e 's|@sbindir[@]|$(sbindir)|g' $(srcdir)/etc/systemd/corosync.service.in > $@
EXTRA_DIST += etc/systemd/corosync.service.in
CLEANFILES += etc/systemd/corosync.service

include supervisor/reader/module.mk
