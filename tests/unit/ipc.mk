if HAVE_GTEST
check_PROGRAMS += tests/unit/ipc_tests
tests_unit_ipc_tests_SOURCES = tests/unit/libs/ipc/scripted_client.h tests/unit/libs/ipc/server_hostile_test.cpp tests/unit/libs/ipc/server_shares_test.cpp \
	tests/unit/libs/ipc/server_test.cpp tests/unit/libs/ring/no_memory.h tests/unit/libs/worker/rig.h \
	tests/unit/libs/ipc/overflow_test.cpp tests/unit/libs/worker/guard_test.cpp tests/unit/libs/worker/journal_test.cpp tests/unit/libs/worker/resume_test.cpp \
	tests/unit/libs/worker/uplink_test.cpp tests/unit/libs/worker/worker_test.cpp
tests_unit_ipc_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_ipc_tests_LDADD = $(WORKER_LIBS) $(GTEST_LIBS) -ldl
TESTS += tests/unit/ipc_tests
endif
