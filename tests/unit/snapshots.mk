if HAVE_GTEST
check_PROGRAMS += tests/unit/snapshots_tests
tests_unit_snapshots_tests_SOURCES = tests/unit/workers/snapshots_test.cpp tests/unit/workers/shapes.h workers/cpg/engine.cpp workers/sam/engine.cpp
tests_unit_snapshots_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_snapshots_tests_LDADD = workers/cpg/libcore.la workers/sam/libcore.la workers/quorum/libquorum_worker.la workers/quorum/libcore.la \
	workers/confdb/libconfdb_worker.la workers/confdb/libcfg_core.la workers/confdb/libcore.la $(WORKER_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/snapshots_tests
endif
