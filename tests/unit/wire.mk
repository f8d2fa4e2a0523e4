if HAVE_GTEST
check_PROGRAMS += tests/unit/wire_tests
tests_unit_wire_tests_SOURCES = tests/unit/libs/wire/frames_test.cpp tests/unit/libs/wire/layout.h \
	tests/unit/libs/wire/link_report_test.cpp tests/unit/libs/wire/packing_test.cpp tests/unit/libs/wire/seq_test.cpp tests/unit/libs/wire/services_test.cpp \
	tests/unit/libs/wire/services_vectors_test.cpp tests/unit/libs/base/sha256_test.cpp tests/unit/libs/base/text_test.cpp \
	tests/unit/libs/wire/totem_vectors_test.cpp tests/unit/libs/feed/feed_test.cpp tests/fuzz/exercise.cpp \
	tests/fuzz/exercise.h tests/vectors/load.h tests/unit/libs/base/archive_test.cpp
tests_unit_wire_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_wire_tests_LDADD = libs/feed/libfeed.la libs/wire/libwire.la libs/base/libbase.la libs/base/libformat.la $(GTEST_LIBS)
TESTS += tests/unit/wire_tests
endif
