noinst_LTLIBRARIES += libs/net/libnet.la
libs_net_libnet_la_SOURCES = libs/net/address.cpp libs/net/address.h
