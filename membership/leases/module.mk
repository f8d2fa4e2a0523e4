noinst_LTLIBRARIES += membership/leases/libleases.la
membership_leases_libleases_la_SOURCES = membership/leases/lease.h membership/leases/leases.cpp membership/leases/leases.h \
	membership/leases/witness_choice.cpp membership/leases/witness_choice.h membership/leases/witness_client.cpp membership/leases/witness_client.h membership/leases/witness_lease.h
