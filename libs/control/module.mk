noinst_LTLIBRARIES += libs/control/libcontrol.la
libs_control_libcontrol_la_SOURCES = libs/control/control.cpp libs/control/control.h libs/control/audit.h libs/control/inquiry_line.h libs/control/messages.h \
	libs/control/inner_formats.cpp libs/control/inner_formats.h
