if HAVE_GTEST
check_PROGRAMS += tests/unit/rsm_tests
tests_unit_rsm_tests_SOURCES = tests/unit/libs/rsm/hard_cases_test.cpp tests/unit/libs/rsm/seeds_test.cpp tests/unit/libs/rsm/store_test.cpp \
	tests/unit/libs/rsm/beginnings_test.cpp tests/unit/libs/rsm/cost_test.cpp tests/unit/libs/rsm/damage_test.cpp \
	tests/unit/libs/rsm/founding_test.cpp tests/unit/libs/rsm/held_state_test.cpp tests/unit/libs/rsm/world.cpp tests/unit/libs/rsm/world.h
tests_unit_rsm_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_rsm_tests_LDADD = libs/rsm/libcore.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/rsm_tests
endif
