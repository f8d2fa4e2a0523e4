# One contract for all transports; contract.h states it.
check_PROGRAMS += tests/contract/transports
tests_contract_transports_SOURCES = tests/contract/contract.cpp tests/contract/contract.h tests/contract/loopback.cpp tests/contract/loopback.h \
	tests/contract/main.cpp tests/contract/models.cpp tests/contract/models.h membership/transport/udp/udp.cpp
tests_contract_transports_LDADD = tests/sim/libsim.la $(knet_objects) $(tests_sim_libs)
TESTS += tests/contract/transports

if HAVE_RDMA
check_PROGRAMS += tests/contract/rdma
tests_contract_rdma_SOURCES = tests/contract/contract.cpp tests/contract/contract.h tests/contract/fabric.cpp
tests_contract_rdma_LDADD = $(tests_sim_fabric_libs)
TESTS += tests/contract/rdma
endif
