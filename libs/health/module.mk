noinst_LTLIBRARIES += libs/health/libhealth.la
libs_health_libhealth_la_SOURCES = libs/health/answer.h libs/health/fields.h libs/health/health.cpp libs/health/health.h \
	libs/health/pages.h
libs_health_libhealth_la_LIBADD = libs/base/libformat.la
