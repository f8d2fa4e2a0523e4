# What all tools share.
noinst_LTLIBRARIES += tools/libtools.la
tools_libtools_la_SOURCES = tools/limit.cpp tools/limit.h tools/motetctl/request.cpp tools/motetctl/request.h
tools_libtools_la_LIBADD = libs/base/libbase.la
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
dist_man8_MANS += docs/man/corosync-cmapctl.8
corosync_cmapctl_SOURCES = tools/cmapctl.cpp tools/cmap_values.cpp tools/cmap_values.h tools/patience.cpp tools/patience.h
corosync_cmapctl_LDADD = tools/libtools.la libs/client/libcmap.la libs/client/libcorosync_common.la -lpthread
