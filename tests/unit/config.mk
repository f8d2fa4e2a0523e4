if HAVE_GTEST
check_PROGRAMS += tests/unit/config_tests
tests_unit_config_tests_SOURCES = tests/unit/needs_knet.h tests/unit/reader/in_force.h tests/unit/libs/config/new_cluster_test.cpp tests/unit/reader/saved_test.cpp tests/unit/reader/released_test.cpp tests/unit/reader/broken_test.cpp tests/unit/reader/convert_test.cpp \
	tests/unit/libs/config/changes_test.cpp tests/unit/libs/config/default_file_test.cpp tests/unit/libs/config/listen_test.cpp tests/unit/libs/config/live_test.cpp tests/unit/libs/config/schema_test.cpp tests/unit/libs/config/snapshot_test.cpp tests/unit/libs/config/keys_test.cpp \
	tests/unit/libs/config/audited_changes_test.cpp tests/unit/libs/config/totem_settings_test.cpp tests/unit/reader/compile_test.cpp \
	tests/unit/reader/censor_test.cpp tests/unit/reader/edit_test.cpp tests/unit/reader/families_test.cpp tests/unit/reader/held_back_test.cpp tests/unit/reader/host_names_test.cpp tests/unit/reader/names_test.cpp tests/unit/reader/print_test.cpp \
	tests/unit/reader/restart_keys_test.cpp
tests_unit_config_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_config_tests_LDADD = reader/libreader.la libs/config/libconfig.la libs/base/libbase.la $(YAML_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/config_tests
EXTRA_DIST += tests/unit/reader/broken.txt
endif
