if HAVE_GTEST
check_PROGRAMS += tests/unit/cfg_tests
tests_unit_cfg_tests_SOURCES = tests/unit/workers/confdb/cfg_patience_test.cpp tests/unit/workers/confdb/cfg_reload_test.cpp tests/unit/workers/confdb/cfg_requests_test.cpp tests/unit/workers/confdb/cfg_trial_test.cpp tests/unit/workers/confdb/cfg_ring.h \
	tests/unit/workers/confdb/cfg_test.cpp
tests_unit_cfg_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_cfg_tests_LDADD = workers/confdb/libcfg_core.la libs/config/libconfig.la libs/wire/libwire.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/cfg_tests
endif
