noinst_LTLIBRARIES += libs/spool/libspool.la
libs_spool_libspool_la_SOURCES = libs/spool/lines.cpp libs/spool/lines.h libs/spool/record.h libs/spool/spool.cpp libs/spool/spool.h
