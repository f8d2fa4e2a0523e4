include tests/unit/udps.mk
if HAVE_GTEST
if HAVE_RDMA
check_PROGRAMS += tests/unit/rdma_tests
tests_unit_rdma_tests_SOURCES = tests/unit/membership/transport/rdma/fake_fabric.h tests/unit/membership/transport/rdma/frozen_test.cpp tests/unit/membership/transport/rdma/incarnation_test.cpp \
	tests/unit/membership/transport/rdma/keys_test.cpp tests/unit/membership/transport/rdma/link_test.cpp tests/unit/membership/transport/rdma/pieces_test.cpp
tests_unit_rdma_tests_CPPFLAGS = $(unit_test_CPPFLAGS)
tests_unit_rdma_tests_LDADD = membership/transport/rdma/libmotetrdma.la membership/transport/sealed/libsealed.la libs/seal/libseal.la membership/transport/common/libcommon.la libs/net/libnet.la libs/loop/libloop.la libs/base/libbase.la $(RDMA_LIBS) $(GTEST_LIBS)
TESTS += tests/unit/rdma_tests
endif
endif
