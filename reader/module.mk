# motet-config. Its parts are a library of their own so that the tests can have them without main().
noinst_LTLIBRARIES += reader/libreader.la
reader_libreader_la_SOURCES = reader/compile.cpp reader/compile.h \
	reader/canonical.cpp reader/canonical.h reader/censor.cpp reader/censor.h \
	reader/conversion.cpp reader/conversion.h reader/convert.cpp reader/convert.h reader/defaults.cpp reader/defaults.h \
	reader/families.cpp reader/families.h reader/host_names.cpp reader/host_names.h reader/machine.cpp reader/machine.h reader/text.cpp reader/text.h \
	reader/yaml_causes.cpp reader/yaml_causes.h reader/corosync_file.cpp reader/document.cpp reader/document.h \
	reader/edit.cpp reader/edit.h reader/splices.cpp reader/splices.h reader/yaml_outline.cpp reader/yaml_outline.h \
	reader/names.cpp reader/names.h reader/print.cpp reader/print.h \
	reader/problems.cpp reader/problems.h reader/running.cpp reader/running.h reader/tolerance.cpp reader/tolerance.h reader/yaml_file.cpp \
	reader/way_back.cpp reader/way_back.h
reader_libreader_la_CPPFLAGS = $(AM_CPPFLAGS) $(YAML_CFLAGS)
reader_libreader_la_LIBADD = libs/base/libformat.la libs/config/libconfig.la $(YAML_LIBS)

pkglibexec_PROGRAMS += motet-config
motet_config_SOURCES = reader/key_question.cpp reader/key_question.h reader/main.cpp reader/requests.cpp reader/requests.h
motet_config_LDADD = reader/libreader.la libs/config/libconfig.la libs/control/libcontrol.la libs/sandbox/libsandbox.la libs/base/libbase.la libs/base/libversion.la \
	$(YAML_LIBS) $(SECCOMP_LIBS) $(CAPNG_LIBS)

dist_man5_MANS = docs/man/motet.yaml.5 docs/man/corosync.conf.5 docs/man/votequorum.5 docs/man/motetctl-json.5
dist_man7_MANS += docs/man/cmap_keys.7

EXTRA_DIST += etc/motet.yaml etc/examples/corosync-udpu.conf etc/examples/one-machine.yaml etc/examples/three-nodes-udp.yaml \
	etc/examples/two-nodes-udpu.yaml docs/guide/configuration.md
