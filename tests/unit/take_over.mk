if HAVE_GTEST
# Membership's side of a link once more, with crash points between its stores.
check_PROGRAMS += tests/unit/take_over_tests
tests_unit_take_over_tests_SOURCES = tests/unit/membership/take_over_crash_test.cpp membership/workers/worker_link.cpp $(libs_ring_libring_la_SOURCES)
tests_unit_take_over_tests_CPPFLAGS = $(unit_test_CPPFLAGS) -DMOTET_CRASH_POINTS
tests_unit_take_over_tests_LDADD = membership/node/libnode.la membership/sync/libsync.la membership/totem/libtotem.la libs/feed/libfeed.la libs/wire/libwire.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/take_over_tests
endif
