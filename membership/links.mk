# Parts of the membership process that look after links and peers.
motet_membership_SOURCES += membership/yield_policy.h
