# libmotet-rsm. Of Motet it needs only the public libcpg and libquorum, so it runs on Corosync too.
noinst_LTLIBRARIES += libs/rsm/libcore.la
libs_rsm_libcore_la_SOURCES = libs/rsm/core/election.cpp libs/rsm/core/founding.cpp libs/rsm/core/log.h libs/rsm/core/messages.cpp libs/rsm/core/messages.h \
	libs/rsm/core/proposals.h libs/rsm/core/reads.cpp libs/rsm/core/replica.cpp libs/rsm/core/replica.h libs/rsm/core/replication.cpp libs/rsm/core/requests.cpp \
	libs/rsm/core/seats.cpp libs/rsm/core/snapshots.cpp libs/rsm/backup.cpp libs/rsm/backup.h \
	libs/rsm/directory_lock.cpp libs/rsm/directory_lock.h libs/rsm/log_file.cpp libs/rsm/log_file.h libs/rsm/store.cpp libs/rsm/store.h
# Built beside the other client libraries, so that one folder in LD_LIBRARY_PATH finds them all.
lib_LTLIBRARIES += libs/client/libmotet-rsm.la
libs_client_libmotet_rsm_la_SOURCES = libs/rsm/api.cpp libs/rsm/group.cpp libs/rsm/group.h
libs_client_libmotet_rsm_la_LIBADD = libs/rsm/libcore.la libs/base/libbase.la libs/base/libunwinder.la libs/client/libcpg.la libs/client/libquorum.la
libs_client_libmotet_rsm_la_LDFLAGS = -version-info 1:0:1 -no-undefined -Wl,--as-needed -Wl,--version-script,$(top_srcdir)/libs/rsm/rsm.map
EXTRA_libs_client_libmotet_rsm_la_DEPENDENCIES = libs/rsm/rsm.map
EXTRA_DIST += libs/rsm/rsm.map
motetincludedir = $(includedir)/motet
motetinclude_HEADERS = libs/rsm/include/motet/rsm.h
pkgconfig_DATA += libs/rsm/motet-rsm.pc
rsm_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/libs/rsm/include

# One page describes all functions.
rsm_functions = rsm_agreed_version rsm_barrier rsm_close rsm_dispatch rsm_error rsm_fd rsm_layout rsm_open rsm_read rsm_seats \
	rsm_set_layout rsm_set_nodes rsm_submit rsm_verify rsm_write
dist_man3_MANS = docs/man/rsm_overview.3
rsm_pages = $(rsm_functions:%=build-aux/rsm/%.3)
man3_MANS = $(rsm_pages)
$(rsm_pages):
	@$(MKDIR_P) build-aux/rsm && echo '.so man3/rsm_overview.3' >$@
CLEANFILES += $(rsm_pages)
