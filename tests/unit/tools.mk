if HAVE_GTEST
check_PROGRAMS += tests/unit/tools_tests
tests_unit_tools_tests_SOURCES = tests/unit/tools/motetctl_test.cpp tests/unit/tools/motetctl_top_test.cpp \
	tests/unit/tools/incidents_test.cpp tests/unit/tools/invocation_test.cpp tests/unit/tools/layout_test.cpp tests/unit/tools/motetctl_timing_test.cpp tests/unit/tools/motetctl_why_test.cpp tests/unit/tools/sections.h \
	tests/unit/tools/motetctl_change_test.cpp tests/unit/tools/lock_queue_test.cpp tests/unit/tools/migrate_test.cpp tests/unit/tools/site_files_test.cpp tests/unit/tools/fixed_words_test.cpp \
	tests/unit/tools/change_cases.h tests/unit/tools/orders_test.cpp tests/unit/tools/change_harm_test.cpp tests/unit/tools/explain_test.cpp tests/unit/tools/health_test.cpp tests/unit/tools/status_test.cpp tests/unit/tools/pacemaker_status_test.cpp \
	tests/unit/tools/check_test.cpp tests/unit/tools/change_night_test.cpp tests/unit/tools/unit_options_test.cpp tests/unit/tools/own_values_test.cpp tests/unit/tools/change_cases_test.cpp tests/unit/tools/change_services_test.cpp tests/unit/tools/change_model_test.cpp tests/unit/tools/model_cluster.h
tests_unit_tools_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_tools_tests_LDADD = tools/libmotetctl.la tools/libtools.la libs/metrics/libmetrics.la libs/config/libconfig.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/tools_tests
endif
