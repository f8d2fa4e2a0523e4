noinst_LTLIBRARIES += libs/witness/libmessages.la
libs_witness_libmessages_la_SOURCES = libs/witness/messages.cpp libs/witness/messages.h libs/witness/routes.h

noinst_LTLIBRARIES += libs/witness/libchannel.la
libs_witness_libchannel_la_SOURCES = libs/witness/caller.cpp libs/witness/caller.h libs/witness/channel.cpp libs/witness/channel.h
witness_objects = libs/witness/libchannel.la libs/witness/libmessages.la libs/seal/libseal.la libs/net/libnet.la
