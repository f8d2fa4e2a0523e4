if HAVE_GTEST
# The frame once more, with crash points between its stores.
check_PROGRAMS += tests/unit/crash_tests
tests_unit_crash_tests_SOURCES = tests/unit/libs/worker/crash_test.cpp $(libs_ring_libring_la_SOURCES) $(libs_ipc_libserver_la_SOURCES) \
	$(libs_worker_libworker_la_SOURCES)
tests_unit_crash_tests_CPPFLAGS = $(unit_test_CPPFLAGS) -DMOTET_CRASH_POINTS
tests_unit_crash_tests_LDADD = libs/feed/libfeed.la libs/loop/libloop.la libs/sandbox/libsandbox.la libs/metrics/libmetrics.la \
	libs/config/libconfig.la libs/control/libcontrol.la libs/wire/libwire.la libs/base/libbase.la $(SECCOMP_LIBS) $(CAPNG_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/crash_tests
endif
