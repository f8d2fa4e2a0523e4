noinst_LTLIBRARIES += libs/quorum/libdecide.la
libs_quorum_libdecide_la_SOURCES = libs/quorum/decide.cpp libs/quorum/decide.h libs/quorum/settings.h libs/quorum/voting_rule.h
