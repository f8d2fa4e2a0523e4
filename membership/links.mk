# Parts of the membership process that look after links and peers.
motet_membership_SOURCES += membership/yield_policy.h membership/standstill.h membership/slew_meter.h membership/address_choice.cpp \
	membership/address_choice.h
