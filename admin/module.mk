# motet-admin, and the short-lived writer of the flight recorder.
noinst_LTLIBRARIES += admin/libadmin.la
admin_libadmin_la_SOURCES = admin/answers.cpp admin/answers.h admin/destination.cpp admin/destination.h admin/event_fields.cpp \
	admin/event_fields.h admin/history.cpp admin/history.h admin/ledger.cpp admin/ledger.h admin/logs.cpp admin/logs.h \
	admin/inquiry.cpp admin/inquiry.h admin/kept_events.cpp admin/kept_events.h admin/members.cpp admin/members.h \
	admin/output.cpp admin/output.h admin/render.cpp admin/render.h admin/requests.cpp admin/requests.h admin/shared.cpp admin/shared.h
admin_libadmin_la_LIBADD = libs/health/libhealth.la libs/spool/libspool.la libs/config/libconfig.la libs/control/libcontrol.la \
	libs/metrics/libmetrics.la libs/ring/libring.la libs/loop/libloop.la libs/sandbox/libsandbox.la libs/base/libbase.la

pkglibexec_PROGRAMS += motet-admin motet-flight-data
motet_admin_SOURCES = admin/main.cpp
motet_admin_LDADD = admin/libadmin.la -lpthread
motet_flight_data_SOURCES = admin/flight_data_main.cpp
motet_flight_data_LDADD = admin/libadmin.la $(QB_LIBS)
