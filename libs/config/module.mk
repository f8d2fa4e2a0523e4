noinst_LTLIBRARIES += libs/config/libconfig.la
libs_config_libconfig_la_SOURCES = libs/config/snapshot.cpp libs/config/snapshot.h libs/config/schema.cpp libs/config/schema.h \
	libs/config/keys.h libs/config/root_keys.h libs/config/setting.h \
	libs/config/explain.cpp libs/config/explain.h libs/config/audited_changes.h libs/config/changes.cpp libs/config/changes.h \
	libs/config/checks.cpp libs/config/checks.h libs/config/totem_settings.cpp libs/config/totem_settings.h \
	libs/config/defined.cpp libs/config/defined.h libs/config/dscp.cpp libs/config/dscp.h libs/config/edits.cpp libs/config/edits.h libs/config/key_file.cpp libs/config/key_file.h \
	libs/config/new_cluster.cpp libs/config/new_cluster.h libs/config/default_file.cpp libs/config/default_file.h \
	libs/config/address.cpp libs/config/address.h libs/config/programs.cpp libs/config/programs.h libs/config/host.cpp libs/config/host.h \
	libs/config/services.cpp libs/config/services.h libs/config/roles.cpp libs/config/roles.h libs/config/address_fault.cpp libs/config/address_fault.h \
	libs/config/link_table.cpp libs/config/link_table.h libs/config/listen.cpp libs/config/listen.h libs/config/live.cpp libs/config/live.h libs/config/voting.cpp libs/config/voting.h \
	libs/config/key_access.cpp libs/config/key_access.h libs/config/meeting.cpp libs/config/meeting.h \
	libs/config/report.h libs/config/secrets.cpp libs/config/secrets.h libs/config/verbosity.cpp libs/config/verbosity.h
