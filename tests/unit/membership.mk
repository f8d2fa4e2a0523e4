if HAVE_GTEST
check_PROGRAMS += tests/unit/membership_tests
tests_unit_membership_tests_SOURCES = tests/unit/membership/yield_policy_test.cpp tests/unit/membership/link_test.cpp tests/unit/membership/lookups_test.cpp tests/unit/witness/entry_test.cpp tests/unit/witness/caller_test.cpp tests/unit/membership/trial_test.cpp tests/unit/membership/other_family_test.cpp membership/addresses/other_family.cpp tests/unit/membership/ring_file_test.cpp \
	tests/unit/membership/detector/parts.h tests/unit/membership/detector/heartbeats_test.cpp tests/unit/membership/detector/link_monitor_test.cpp tests/unit/membership/detector/parts_test.cpp tests/unit/membership/detector/policy_test.cpp tests/unit/membership/detector/many_peers_test.cpp \
	tests/unit/membership/node/node_test.cpp tests/unit/membership/node/workers_test.cpp tests/unit/membership/node/ring_reserve_test.cpp tests/unit/membership/udp_transport_test.cpp membership/workers/worker_link.cpp \
	tests/unit/membership/contact_test.cpp tests/unit/membership/early_warnings_test.cpp tests/unit/membership/grant_file_test.cpp membership/store/grant_file.cpp \
	tests/unit/membership/address_choice_test.cpp membership/addresses/address_choice.cpp tests/unit/membership/node/rollback_test.cpp tests/unit/membership/transport/key_change_test.cpp \
	membership/store/ring_file.cpp libs/net/address.cpp membership/transport/common/segments.cpp membership/transport/udp/udp.cpp
tests_unit_membership_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_membership_tests_LDADD = witness/libcore.la membership/trial/libtrial.la libs/config/libconfig.la membership/node/libnode.la membership/sync/libsync.la membership/totem/libtotem.la libs/feed/libfeed.la libs/ring/libring.la libs/wire/libwire.la libs/loop/libloop.la libs/base/libbase.la $(GTEST_LIBS)
TESTS += tests/unit/membership_tests
endif
