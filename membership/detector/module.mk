noinst_LTLIBRARIES += membership/detector/libdetector.la
membership_detector_libdetector_la_SOURCES = membership/detector/link_map.cpp membership/detector/link_map.h membership/detector/parts.cpp membership/detector/parts.h \
	membership/detector/heartbeats.cpp membership/detector/heartbeats.h membership/detector/gossip.cpp membership/detector/gossip.h \
	membership/detector/link_monitor.cpp membership/detector/link_monitor.h membership/detector/merge_policy.h membership/detector/peer.h membership/detector/ring_monitor.h
membership_detector_libdetector_la_LIBADD = membership/leases/libleases.la
