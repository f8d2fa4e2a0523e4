# What of motetctl has unit tests.
noinst_LTLIBRARIES += tools/libmotetctl.la
tools_libmotetctl_la_SOURCES = tools/motetctl/text.cpp tools/motetctl/text.h \
	tools/motetctl/metrics.cpp tools/motetctl/fields.h tools/motetctl/invocation.cpp tools/motetctl/invocation.h \
	tools/motetctl/why.cpp tools/motetctl/why.h tools/motetctl/old_events.cpp tools/motetctl/old_events.h \
	tools/motetctl/programs.cpp tools/motetctl/programs.h tools/motetctl/timing.cpp tools/motetctl/timing.h \
	tools/motetctl/values.cpp tools/motetctl/values.h tools/motetctl/top.cpp tools/motetctl/top.h
tools_libmotetctl_la_SOURCES += tools/motetctl/file_edit.cpp tools/motetctl/file_edit.h \
	tools/motetctl/quorum_rule.cpp tools/motetctl/quorum_rule.h
tools_libmotetctl_la_LIBADD = libs/health/libhealth.la
bin_PROGRAMS += motetctl
motetctl_SOURCES = tools/motetctl/main.cpp tools/motetctl/config.cpp tools/motetctl/config.h tools/motetctl/create.cpp tools/motetctl/create.h \
	tools/motetctl/why_run.cpp tools/motetctl/screen.cpp
motetctl_SOURCES += tools/motetctl/lock/command.cpp tools/motetctl/lock/command.h \
	tools/motetctl/lock/contender.cpp tools/motetctl/lock/contender.h \
	tools/motetctl/lock/descendants.cpp tools/motetctl/lock/descendants.h \
	tools/motetctl/lock/guard.cpp tools/motetctl/lock/guard.h \
	tools/motetctl/lock/links.cpp tools/motetctl/lock/links.h \
	tools/motetctl/lock/list.cpp tools/motetctl/lock/list.h \
	tools/motetctl/lock/names.h tools/motetctl/lock/queue.h
motetctl_LDADD = tools/libmotetctl.la tools/libtools.la libs/metrics/libmetrics.la libs/config/libconfig.la libs/base/libbase.la libs/base/libversion.la
motetctl_SOURCES += tools/motetctl/confdb.cpp tools/motetctl/confdb.h tools/motetctl/confdb_tree.cpp tools/motetctl/confdb_tree.h tools/patience.cpp tools/patience.h
motetctl_LDADD += libs/client/libconfdb.la libs/client/libcorosync_common.la -lpthread
motetctl_SOURCES += tools/motetctl/sam.cpp tools/motetctl/sam.h tools/motetctl/sam_run.cpp tools/motetctl/sam_run.h libs/client/sam/api.cpp
motetctl_LDADD += libs/client/sam/libparts.la libs/client/libquorum.la libs/client/libcmap.la libs/ipc/libclient.la libs/ring/libring.la libs/base/libbase.la
motetctl_SOURCES += tools/motetctl/agent.cpp tools/motetctl/agent.h tools/motetctl/change.cpp tools/motetctl/change.h \
	tools/motetctl/change_commands.cpp tools/motetctl/commands.cpp tools/motetctl/commands.h tools/motetctl/files.cpp tools/motetctl/files.h \
	tools/motetctl/report.cpp tools/motetctl/site.cpp tools/motetctl/site.h
motetctl_LDADD += libs/client/libcfg.la
# Flags of its own, so that the library's source is not shared with libtool's objects.
motetctl_CXXFLAGS = $(AM_CXXFLAGS)
dist_man8_MANS += docs/man/motetctl-lock.8 docs/man/motetctl-sam.8 docs/man/motet-sam.8
