if HAVE_GTEST
check_PROGRAMS += tests/unit/cpg_tests
tests_unit_cpg_tests_SOURCES = tests/unit/workers/cpg/core_fixture.h tests/unit/workers/cpg/core_flows_test.cpp \
	tests/unit/workers/cpg/core_hostile_test.cpp tests/unit/workers/cpg/core_parts_test.cpp \
	tests/unit/workers/cpg/core_requests_test.cpp tests/unit/workers/cpg/core_snapshot_test.cpp tests/unit/workers/cpg/core_sync_test.cpp
tests_unit_cpg_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_cpg_tests_LDADD = workers/cpg/libcore.la membership/sync/libsync.la libs/wire/libwire.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/cpg_tests
endif
