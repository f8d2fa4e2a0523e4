if HAVE_GTEST
if HAVE_KNET
check_PROGRAMS += tests/unit/knet_tests
tests_unit_knet_tests_SOURCES = tests/unit/membership/transport/guard_test.cpp tests/unit/membership/transport/key_test.cpp tests/unit/membership/transport/detour_test.cpp tests/unit/membership/transport/ping_pace_test.cpp tests/unit/membership/transport/send_progress_test.cpp tests/unit/membership/transport/stale_numbers_test.cpp \
	tests/unit/membership/transport/knet_links_test.cpp tests/unit/membership/transport/libknet_test.cpp tests/unit/membership/transport/notes_test.cpp tests/unit/membership/transport/router_test.cpp tests/unit/membership/transport/path_search_test.cpp tests/unit/membership/transport/rotation_test.cpp tests/unit/membership/transport/watch_test.cpp
tests_unit_knet_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_knet_tests_LDADD = membership/transport/knet/libmotetknet.la membership/transport/common/libcommon.la libs/net/libnet.la libs/wire/libwire.la libs/loop/libloop.la libs/base/libbase.la $(KNET_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/knet_tests
endif
endif
