# Parts of the membership process that look after links and peers.
motet_membership_SOURCES += membership/yield_policy.h
if HAVE_KNET
membership_transport_knet_libmotetknet_la_SOURCES += membership/transport/knet/path_search.cpp membership/transport/knet/path_search.h \
	membership/transport/knet/blank.cpp membership/transport/knet/blank.h \
	membership/transport/knet/pace.cpp membership/transport/knet/pace.h \
	membership/transport/knet/probe_limit.cpp membership/transport/knet/probe_limit.h \
	membership/transport/knet/segments.cpp membership/transport/knet/segments.h
endif
