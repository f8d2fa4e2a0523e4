if HAVE_GTEST
check_PROGRAMS += tests/unit/ring_tests
tests_unit_ring_tests_SOURCES = tests/unit/libs/ring/hostile_test.cpp tests/unit/libs/ring/memory_link.h tests/unit/libs/ring/page_size_test.cpp \
	tests/unit/libs/ring/ring_test.cpp tests/unit/libs/ring/segment_test.cpp tests/unit/libs/ring/threads_test.cpp \
	tests/unit/libs/ring/wakeup_model_test.cpp tests/unit/libs/loop/loop_test.cpp tests/unit/libs/loop/spin_test.cpp
tests_unit_ring_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_ring_tests_LDADD = libs/ring/libring.la libs/loop/libloop.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/ring_tests
endif
