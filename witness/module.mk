noinst_LTLIBRARIES += witness/libvoter.la
witness_libvoter_la_SOURCES = witness/core/voter.cpp witness/core/voter.h

sbin_PROGRAMS += motet-witness
motet_witness_SOURCES = witness/directory.cpp witness/directory.h witness/main.cpp witness/server.cpp witness/server.h
motet_witness_LDADD = witness/libvoter.la $(witness_objects) libs/sandbox/libsandbox.la libs/loop/libloop.la libs/base/libbase.la \
	libs/base/libversion.la $(SECCOMP_LIBS) $(CAPNG_LIBS) -lcrypto
dist_man8_MANS += docs/man/motet-witness.8

nodist_systemdunit_DATA += etc/systemd/motet-witness.service
etc/systemd/motet-witness.service: etc/systemd/motet-witness.service.in GNUmakefile
	$(AM_V_GEN)$(MKDIR_P) etc/systemd && sed -e 's|@sbindir[@]|$(sbindir)|g' $(srcdir)/etc/systemd/motet-witness.service.in > $@
EXTRA_DIST += etc/systemd/motet-witness.service.in
CLEANFILES += etc/systemd/motet-witness.service
