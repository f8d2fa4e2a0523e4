# What each release has stored opens whole. The files are in tests/vectors/stored.
TESTS += tests/stored/stored.py
dist_check_SCRIPTS += tests/stored/stored.py
EXTRA_DIST += tests/stored/freeze.py

check_PROGRAMS += tests/stored/replica
tests_stored_replica_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/libs/rsm/include
tests_stored_replica_LDADD = libs/client/libmotet-rsm.la

if HAVE_GTEST
check_PROGRAMS += tests/stored/stored_tests
tests_stored_stored_tests_SOURCES = tests/stored/stored_test.cpp membership/store/grant_file.cpp membership/store/ring_file.cpp
tests_stored_stored_tests_CPPFLAGS = $(AM_CPPFLAGS) $(GTEST_CFLAGS)
tests_stored_stored_tests_LDADD = membership/transport/sealed/libsealed.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/stored/stored_tests
endif
