if HAVE_GTEST
check_PROGRAMS += tests/unit/supervisor_tests
tests_unit_supervisor_tests_SOURCES = tests/unit/supervisor/access_test.cpp tests/unit/supervisor/configuration_test.cpp tests/unit/supervisor/fdstore_test.cpp tests/unit/supervisor/keyfile_test.cpp \
	tests/unit/supervisor/options_test.cpp tests/unit/libs/base/log_test.cpp tests/unit/libs/base/json_test.cpp tests/unit/supervisor/cpu_group_test.cpp tests/unit/supervisor/oom_test.cpp tests/unit/supervisor/notify_test.cpp tests/unit/supervisor/permissions_test.cpp \
	tests/unit/supervisor/stall_test.cpp tests/unit/supervisor/state_dir_test.cpp tests/unit/supervisor/plan_test.cpp tests/unit/supervisor/mounts_test.cpp \
	tests/unit/supervisor/state_test.cpp tests/unit/supervisor/status_page_test.cpp tests/unit/libs/config/verbosity_test.cpp tests/unit/supervisor/take_over_test.cpp \
	tests/unit/supervisor/urgency_test.cpp tests/unit/supervisor/watchdog_test.cpp tests/unit/supervisor/refusals_test.cpp \
	tests/unit/libs/control/control_test.cpp tests/unit/libs/metrics/status_page_test.cpp \
	tests/unit/libs/metrics/values_test.cpp tests/unit/libs/metrics/openmetrics_test.cpp \
	tests/unit/libs/metrics/recorder_test.cpp tests/unit/libs/sandbox/sandbox_test.cpp tests/unit/libs/sandbox/memory_test.cpp
EXTRA_tests_unit_supervisor_tests_DEPENDENCIES = motet-membership$(EXEEXT)
tests_unit_supervisor_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_supervisor_tests_LDADD = supervisor/libsupervisor.la supervisor/mounts/libmounts.la libs/sandbox/libsandbox.la libs/metrics/libmetrics.la libs/control/libcontrol.la libs/base/libbase.la $(SECCOMP_LIBS) $(CAPNG_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/supervisor_tests
check_PROGRAMS += tests/unit/admin_tests
tests_unit_admin_tests_SOURCES = tests/unit/admin/event_fields_test.cpp tests/unit/admin/kept_events_test.cpp tests/unit/admin/ledger_test.cpp tests/unit/admin/output_test.cpp \
	tests/unit/admin/inquiry_test.cpp tests/unit/admin/spool_test.cpp
tests_unit_admin_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_admin_tests_LDADD = admin/libadmin.la $(GTEST_LIBS)
TESTS += tests/unit/admin_tests
endif
