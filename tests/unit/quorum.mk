if HAVE_GTEST
check_PROGRAMS += tests/unit/quorum_tests
tests_unit_quorum_tests_SOURCES = tests/unit/workers/quorum/agreement_test.cpp tests/unit/workers/quorum/core_device_test.cpp tests/unit/workers/quorum/core_fixture.h \
	tests/unit/workers/quorum/core_flows_test.cpp tests/unit/workers/quorum/core_hostile_test.cpp tests/unit/workers/quorum/core_leases_test.cpp \
	tests/unit/workers/quorum/engine_test.cpp tests/unit/workers/quorum/core_requests_test.cpp tests/unit/workers/quorum/core_votes_test.cpp \
	tests/unit/workers/quorum/availability_test.cpp tests/unit/workers/quorum/terms_test.cpp
tests_unit_quorum_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_quorum_tests_LDADD = workers/quorum/libquorum_worker.la workers/quorum/libcore.la membership/sync/libsync.la $(WORKER_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/quorum_tests
endif
