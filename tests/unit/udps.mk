if HAVE_GTEST
check_PROGRAMS += tests/unit/udps_tests
tests_unit_udps_tests_SOURCES = tests/unit/membership/transport/udps/core_test.cpp tests/unit/membership/transport/udps/fake_network.h \
	tests/unit/membership/transport/udps/choice_test.cpp \
	tests/unit/membership/transport/udps/pieces_test.cpp tests/unit/membership/transport/udps/renewal_test.cpp
tests_unit_udps_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_udps_tests_LDADD = $(udps_objects) membership/transport/common/libcommon.la libs/net/libnet.la libs/wire/libwire.la libs/loop/libloop.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/udps_tests
endif
