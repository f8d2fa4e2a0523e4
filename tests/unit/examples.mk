if HAVE_GTEST
# The example service, whose main() runs the tests.
check_PROGRAMS += tests/unit/counter_tests
tests_unit_counter_tests_SOURCES = tests/unit/examples/counter_test.cpp etc/examples/counter/counter.cpp
tests_unit_counter_tests_CPPFLAGS = $(unit_test_CPPFLAGS) -I$(top_srcdir)/libs/worker/include
tests_unit_counter_tests_LDADD = $(GTEST_LIBS)
TESTS += tests/unit/counter_tests
endif
