noinst_LTLIBRARIES += witness/libcore.la
witness_libcore_la_SOURCES = witness/core/copy_detector.h witness/core/entry.cpp witness/core/entry.h witness/core/storage.cpp \
	witness/core/storage.h witness/core/voter.cpp witness/core/voter.h

sbin_PROGRAMS += motet-witness
motet_witness_SOURCES = witness/clusters.cpp witness/clusters.h witness/directory.cpp witness/directory.h witness/disk.cpp witness/disk.h \
	witness/main.cpp witness/server.cpp witness/server.h
motet_witness_LDADD = witness/libcore.la $(witness_objects) libs/sandbox/libsandbox.la libs/loop/libloop.la libs/base/libbase.la \
	libs/base/libversion.la $(SECCOMP_LIBS) $(CAPNG_LIBS) -lcrypto
dist_man8_MANS += docs/man/motet-witness.8

nodist_systemdunit_DATA += etc/systemd/motet-witness.service
etc/systemd/motet-witness.service: etc/systemd/motet-witness.service.in GNUmakefile
	$(AM_V_GEN)$(MKDIR_P) etc/systemd && sed -e 's|@sbindir[@]|$(sbindir)|g' $(srcdir)/etc/systemd/motet-witness.service.in > $@
EXTRA_DIST += etc/systemd/motet-witness.service.in
CLEANFILES += etc/systemd/motet-witness.service

EXTRA_DIST += witness/alone.mk witness/static_program.cpp tests/integration/quorum/witness_forms.py
.PHONY: witness witness-static check-witness
witness witness-static:
	@$(prepare_goal)
	@$(MAKE) --no-print-directory -f $(srcdir)/witness/alone.mk SRC='$(srcdir)' CXX='$(CXX)' $@
# Each form of the witness serves a pair. As for all systems that tests fetch, the mirror may be a snapshot.
check-witness: all tests/integration/clients/quorum_witness$(EXEEXT)
	@$(prepare_goal)
	@APT_OPTION='Acquire::Check-Valid-Until "false"' \
		$(MAKE) --no-print-directory -f $(srcdir)/witness/alone.mk SRC='$(srcdir)' CXX='$(CXX)' witness witness-static
	@MOTET_BUILD='$(abs_builddir)' $(PYTHON3) $(srcdir)/tests/integration/quorum/witness_forms.py
