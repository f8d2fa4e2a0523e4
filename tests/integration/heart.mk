# Tests of the ring and its members.
dist_check_SCRIPTS += tests/integration/reachability.py
TESTS += tests/integration/reachability.py
check_PROGRAMS += tests/integration/quorum_witness
tests_integration_quorum_witness_SOURCES = tests/integration/quorum_witness.c
tests_integration_quorum_witness_LDADD = libs/client/libquorum.la libs/client/libcpg.la libs/client/libcorosync_common.la
dist_check_SCRIPTS += tests/integration/promises.py tests/integration/upgrade.py
TESTS += tests/integration/promises.py
EXTRA_DIST += tests/integration/cases.py tests/integration/witness.py
