if HAVE_GTEST
check_PROGRAMS += tests/unit/confdb_tests
tests_unit_confdb_tests_SOURCES = tests/unit/workers/confdb/cmap_test.cpp tests/unit/workers/confdb/config_version_test.cpp \
	tests/unit/workers/confdb/engine_rig.h tests/unit/workers/confdb/engine_test.cpp tests/unit/workers/confdb/fill_test.cpp tests/unit/workers/confdb/grants_test.cpp tests/unit/workers/confdb/recorder.h \
	tests/unit/workers/confdb/store_test.cpp
tests_unit_confdb_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_confdb_tests_LDADD = workers/confdb/libconfdb_worker.la workers/confdb/libcfg_core.la workers/confdb/libcore.la $(WORKER_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/confdb_tests
endif
