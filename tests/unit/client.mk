if HAVE_GTEST
check_PROGRAMS += tests/unit/client_tests
tests_unit_client_tests_SOURCES = tests/unit/libs/client/abi_layout.c tests/unit/libs/client/abi_layout_cfg.c tests/unit/libs/client/abi_layout_quorum.c tests/unit/libs/client/abi_test.cpp \
	tests/unit/libs/client/common_test.cpp tests/unit/libs/client/connect_test.cpp tests/unit/libs/client/cpg_fixture.h \
	tests/unit/libs/client/dispatch_test.cpp tests/unit/libs/client/fake_daemon.h \
	tests/unit/libs/client/groups_test.cpp tests/unit/libs/client/handles_test.cpp \
	tests/unit/libs/client/hostile_test.cpp tests/unit/libs/client/hostile_services_test.cpp tests/unit/libs/client/send_test.cpp \
	tests/unit/libs/ipc/client_link_test.cpp
tests_unit_client_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
# The precompiled header is C++, and these sources are C.
tests/unit/libs/client/client_tests-abi_layout%: private unit_test_CPPFLAGS = $(AM_CPPFLAGS)
tests_unit_client_tests_LDADD = libs/client/libcpg.la libs/client/libcfg.la libs/client/libquorum.la libs/client/libvotequorum.la libs/client/libcorosync_common.la libs/ipc/libclient.la libs/ring/libring.la libs/base/libbase.la -ldl $(GTEST_LIBS)
TESTS += tests/unit/client_tests
endif
