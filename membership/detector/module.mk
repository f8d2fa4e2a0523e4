noinst_LTLIBRARIES += membership/detector/libdetector.la
membership_detector_libdetector_la_SOURCES = membership/detector/failure_detector.cpp membership/detector/failure_detector.h \
	membership/detector/heartbeats.cpp membership/detector/heartbeats.h membership/detector/gossip.cpp membership/detector/gossip.h \
	membership/detector/link_monitor.cpp membership/detector/link_monitor.h membership/detector/merge_policy.h membership/detector/peer.h membership/detector/ring_monitor.h
membership_detector_libdetector_la_LIBADD = membership/leases/libleases.la
