EXTRA_DIST += libs/quorum/reasons.h libs/quorum/rule.h
