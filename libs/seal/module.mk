noinst_LTLIBRARIES += libs/seal/libseal.la
libs_seal_libseal_la_SOURCES = libs/seal/envelope.cpp libs/seal/envelope.h libs/seal/protocol.h libs/seal/seal.cpp libs/seal/seal.h
