EXTRA_DIST += libs/quorum/lease.h libs/quorum/need.h libs/quorum/reasons.h libs/quorum/rule.h
