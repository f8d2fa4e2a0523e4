if HAVE_GTEST
check_PROGRAMS += tests/unit/sync_tests
tests_unit_sync_tests_SOURCES = tests/unit/membership/sync/sync_test.cpp
tests_unit_sync_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_sync_tests_LDADD = membership/sync/libsync.la libs/wire/libwire.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/sync_tests
endif
