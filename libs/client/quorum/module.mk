# libquorum.so.5.1.0 and libvotequorum.so.8.1.0, as Corosync's.
lib_LTLIBRARIES += libs/client/libquorum.la libs/client/libvotequorum.la

libs_client_libquorum_la_SOURCES = libs/client/quorum/quorum.cpp libs/client/quorum/shared.h libs/client/ask.h libs/client/dispatch.h libs/client/handles.h
libs_client_libquorum_la_LIBADD = libs/ipc/libclient.la libs/ring/libring.la libs/client/libcorosync_common.la
libs_client_libquorum_la_LDFLAGS = -version-info 6:0:1 -no-undefined -Wl,--as-needed $(call keep_needed,corosync_common) \
	-Wl,--version-script,$(top_srcdir)/libs/client/quorum/quorum.map -Wl,$(top_srcdir)/libs/client/quorum/quorum.ld
EXTRA_libs_client_libquorum_la_DEPENDENCIES = libs/client/quorum/quorum.map libs/client/quorum/quorum.ld

libs_client_libvotequorum_la_SOURCES = libs/client/votequorum/votequorum.cpp libs/client/quorum/shared.h libs/client/ask.h libs/client/dispatch.h libs/client/handles.h
libs_client_libvotequorum_la_LIBADD = libs/ipc/libclient.la libs/ring/libring.la libs/client/libcorosync_common.la
libs_client_libvotequorum_la_LDFLAGS = -version-info 9:0:1 -no-undefined -Wl,--as-needed $(call keep_needed,corosync_common) \
	-Wl,--version-script,$(top_srcdir)/libs/client/votequorum/votequorum.map -Wl,$(top_srcdir)/libs/client/votequorum/votequorum.ld
EXTRA_libs_client_libvotequorum_la_DEPENDENCIES = libs/client/votequorum/votequorum.map libs/client/votequorum/votequorum.ld

EXTRA_DIST += libs/client/quorum/quorum.map libs/client/quorum/quorum.ld libs/client/votequorum/votequorum.map libs/client/votequorum/votequorum.ld
corosyncinclude_HEADERS += libs/client/include/corosync/quorum.h libs/client/include/corosync/votequorum.h
pkgconfig_DATA += libs/client/pkgconfig/libquorum.pc libs/client/pkgconfig/libvotequorum.pc
