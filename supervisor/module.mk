# motet, the supervisor. Its state machine and small parts are a library of their own so that the tests can have them.
noinst_LTLIBRARIES += supervisor/libsupervisor.la
supervisor_libsupervisor_la_SOURCES = supervisor/as_corosync.cpp supervisor/as_corosync.h supervisor/children/child.cpp supervisor/children/child.h supervisor/children/children.cpp \
	supervisor/children/children.h supervisor/children/deaths.cpp supervisor/children/hangs.cpp supervisor/children/kernel_log.cpp \
	supervisor/children/kernel_log.h supervisor/children/launch.cpp supervisor/children/namesake.cpp supervisor/children/namesake.h \
	supervisor/children/permissions.cpp supervisor/children/permissions.h supervisor/children/plan.cpp supervisor/children/plan.h \
	supervisor/children/programs.cpp supervisor/children/programs.h \
	supervisor/children/quarters.cpp supervisor/children/quarters.h supervisor/children/spawn.cpp supervisor/children/spawn.h supervisor/children/stall.h supervisor/children/hang_watch.h \
	supervisor/children/state.cpp supervisor/children/state.h supervisor/clients/access.cpp supervisor/clients/access.h supervisor/clients/clients.cpp \
	supervisor/clients/clients.h supervisor/clients/fdstore.cpp supervisor/clients/fdstore.h supervisor/clients/metrics_socket.cpp \
	supervisor/clients/metrics_socket.h supervisor/clients/refusals.h supervisor/configuration/configuration.cpp supervisor/configuration/configuration.h \
	supervisor/configuration/keyfile.cpp supervisor/configuration/keyfile.h supervisor/configuration/reloads.cpp supervisor/configuration/reloads.h \
	supervisor/log/disk.cpp supervisor/log/disk.h supervisor/log/logging.cpp supervisor/log/logging.h supervisor/machine/capabilities.cpp \
	supervisor/machine/capabilities.h supervisor/machine/cpu_group.cpp supervisor/machine/cpu_group.h supervisor/machine/daemon.cpp \
	supervisor/machine/daemon.h supervisor/machine/feeding.cpp supervisor/machine/feeding.h supervisor/machine/notify.cpp supervisor/machine/notify.h \
	supervisor/machine/oom.cpp supervisor/machine/oom.h supervisor/machine/real_time.cpp supervisor/machine/real_time.h supervisor/machine/runtime_dir.cpp \
	supervisor/machine/runtime_dir.h supervisor/machine/scheduling.cpp supervisor/machine/scheduling.h supervisor/machine/state_dir.cpp \
	supervisor/machine/state_dir.h supervisor/machine/urgency.h supervisor/machine/watchdog.cpp supervisor/machine/watchdog.h supervisor/messages.cpp \
	supervisor/node.h supervisor/options.cpp supervisor/options.h supervisor/status.cpp supervisor/status.h supervisor/supervisor.cpp \
	supervisor/supervisor.h supervisor/upgrade/replacement.cpp supervisor/upgrade/replacement.h supervisor/upgrade/take_over.cpp \
	supervisor/upgrade/take_over.h
supervisor_libsupervisor_la_LIBADD = libs/config/libconfig.la libs/control/libcontrol.la libs/metrics/libmetrics.la \
	libs/spool/libspool.la libs/ring/libring.la libs/loop/libloop.la libs/sandbox/libsandbox.la libs/base/libbase.la libs/base/libversion.la

sbin_PROGRAMS += motet
motet_SOURCES = supervisor/main.cpp
motet_LDADD = supervisor/libsupervisor.la
noinst_LTLIBRARIES += supervisor/mounts/libmounts.la
supervisor_mounts_libmounts_la_SOURCES = supervisor/mounts/table.cpp supervisor/mounts/table.h
pkglibexec_PROGRAMS += motet-mounts motet-namesake
motet_mounts_SOURCES = supervisor/mounts/main.cpp
motet_mounts_LDADD = supervisor/mounts/libmounts.la libs/control/libcontrol.la libs/base/libbase.la
motet_namesake_SOURCES = supervisor/children/namesake_main.cpp
motet_namesake_LDADD = libs/control/libcontrol.la libs/base/libbase.la
dist_man8_MANS = docs/man/motet.8 docs/man/motetctl.8 docs/man/corosync.8 docs/man/corosync-blackbox.8
# motet does what that program does when it is called so. It holds the library of services together with its programs.
install-exec-hook:
	cd $(DESTDIR)$(sbindir) && $(LN_S) -f motet corosync
	ln -sf "$$(realpath -ms --relative-to=$(pkglibexecdir) $(libdir))/libmotet-service.so.0" $(DESTDIR)$(pkglibexecdir)
uninstall-hook:
	rm -f $(DESTDIR)$(pkglibexecdir)/libmotet-service.so.0 $(DESTDIR)$(sbindir)/corosync $(DESTDIR)$(systemdunitdir)/motet.service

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
	$(AM_V_GEN)$(MKDIR_P) etc/systemd && sed -e 's|@sbindir[@]|$(sbindir)|g' -e 's|@scriptdir[@]|$(scriptdir)|g' $(srcdir)/etc/systemd/corosync.service.in > $@
EXTRA_DIST += etc/systemd/corosync.service.in
CLEANFILES += etc/systemd/corosync.service
