# What all tools share.
noinst_LTLIBRARIES += tools/libtools.la
tools_libtools_la_SOURCES = tools/limit.cpp tools/limit.h tools/motetctl_request.cpp tools/motetctl_request.h
# What of motetctl has unit tests.
noinst_LTLIBRARIES += tools/libmotetctl.la
tools_libmotetctl_la_SOURCES = tools/motetctl_text.cpp tools/motetctl_text.h \
	tools/motetctl_metrics.cpp tools/motetctl_fields.h tools/invocation.cpp tools/invocation.h \
	tools/motetctl_why.cpp tools/motetctl_why.h tools/motetctl_old_events.cpp tools/motetctl_old_events.h \
	tools/motetctl_ask_others.cpp tools/motetctl_ask_others.h tools/motetctl_timing.cpp tools/motetctl_timing.h \
	tools/motetctl_values.cpp tools/motetctl_values.h tools/motetctl_top.cpp tools/motetctl_top.h
bin_PROGRAMS += motetctl
motetctl_SOURCES = tools/motetctl.cpp tools/motetctl_config.cpp tools/motetctl_config.h tools/motetctl_create.cpp tools/motetctl_create.h \
	tools/motetctl_why_run.cpp tools/motetctl_screen.cpp tools/motetctl_lock.cpp tools/motetctl_lock.h \
	tools/lock_guard.cpp tools/lock_guard.h tools/lock_table.cpp tools/lock_table.h
motetctl_LDADD = libs/client/libmotet-rsm.la tools/libmotetctl.la tools/libtools.la libs/metrics/libmetrics.la libs/config/libconfig.la libs/base/libbase.la libs/base/libversion.la
sbin_PROGRAMS += corosync-keygen
corosync_keygen_SOURCES = tools/corosync_keygen.cpp
dist_man8_MANS += docs/man/corosync-keygen.8

# Under Corosync's names.
sbin_PROGRAMS += corosync-cfgtool corosync-cpgtool
corosync_cfgtool_SOURCES = tools/cfgtool.cpp
corosync_cfgtool_LDADD = tools/libtools.la libs/client/libcfg.la libs/client/libcmap.la libs/client/libcorosync_common.la -lpthread
corosync_cpgtool_SOURCES = tools/cpgtool.cpp
corosync_cpgtool_LDADD = tools/libtools.la libs/client/libcfg.la libs/client/libcpg.la libs/client/libcorosync_common.la -lpthread
sbin_PROGRAMS += corosync-cmapctl
dist_man8_MANS += docs/man/corosync-cfgtool.8 docs/man/corosync-cpgtool.8
motetctl_SOURCES += tools/motetctl_confdb.cpp tools/motetctl_confdb.h tools/confdb_tree.cpp tools/confdb_tree.h tools/patience.cpp tools/patience.h
motetctl_LDADD += libs/client/libconfdb.la libs/client/libcorosync_common.la -lpthread
dist_man8_MANS += docs/man/corosync-cmapctl.8
corosync_cmapctl_SOURCES = tools/cmapctl.cpp tools/cmap_values.cpp tools/cmap_values.h tools/patience.cpp tools/patience.h
corosync_cmapctl_LDADD = tools/libtools.la libs/client/libcmap.la libs/client/libcorosync_common.la -lpthread
