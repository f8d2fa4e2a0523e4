# What of motetctl has unit tests.
noinst_LTLIBRARIES += tools/libmotetctl.la
tools_libmotetctl_la_SOURCES = tools/motetctl/view/text.cpp tools/motetctl/view/text.h \
	tools/motetctl/view/metrics.cpp tools/motetctl/fields.h tools/motetctl/fixed_words.h tools/motetctl/invocation.cpp tools/motetctl/invocation.h \
	tools/motetctl/view/why.cpp tools/motetctl/view/why.h \
	tools/motetctl/incidents/account.cpp tools/motetctl/incidents/account.h tools/motetctl/incidents/causes.h \
	tools/motetctl/incidents/diagnosis.cpp tools/motetctl/incidents/diagnosis.h tools/motetctl/incidents/history.cpp \
	tools/motetctl/incidents/history.h tools/motetctl/incidents/incidents.cpp tools/motetctl/incidents/incidents.h \
	tools/motetctl/incidents/network.cpp tools/motetctl/incidents/old_events.cpp tools/motetctl/incidents/old_events.h \
	tools/motetctl/view/layout.cpp tools/motetctl/view/layout.h tools/motetctl/view/why_incidents.cpp tools/motetctl/view/why_incidents.h \
	tools/motetctl/incidents/quotes.cpp tools/motetctl/incidents/reading.cpp tools/motetctl/incidents/reading.h tools/motetctl/incidents/timeline.cpp \
	tools/motetctl/programs.cpp tools/motetctl/programs.h tools/motetctl/view/timing.cpp tools/motetctl/view/timing.h \
	tools/motetctl/view/values.cpp tools/motetctl/view/values.h tools/motetctl/view/top.cpp tools/motetctl/view/top.h
tools_libmotetctl_la_SOURCES += tools/motetctl/change/quorum_rule.cpp tools/motetctl/change/quorum_rule.h \
	tools/motetctl/change/settings.cpp tools/motetctl/change/settings.h \
	tools/motetctl/change/survey.cpp tools/motetctl/change/survey.h \
	tools/motetctl/change/wanted.cpp tools/motetctl/change/wanted.h \
	tools/motetctl/change/node_files.cpp tools/motetctl/change/node_files.h \
	tools/motetctl/change/services.cpp tools/motetctl/change/services.h \
	tools/motetctl/change/soundness.cpp tools/motetctl/change/soundness.h \
	tools/motetctl/change/harm.cpp tools/motetctl/change/harm.h \
	tools/motetctl/change/device.cpp tools/motetctl/change/device.h \
	tools/motetctl/change/stack_guards.cpp tools/motetctl/change/stack_guards.h tools/motetctl/change/witness.cpp tools/motetctl/change/witness.h \
	tools/motetctl/change/by_hand.cpp tools/motetctl/change/by_hand.h \
	tools/motetctl/change/plan.cpp tools/motetctl/change/plan.h \
	tools/motetctl/change/run.cpp tools/motetctl/change/run.h \
	tools/motetctl/change/agents.h tools/motetctl/change/request.h tools/motetctl/change/seen.h \
	tools/motetctl/change/actions.cpp tools/motetctl/change/actions.h \
	tools/motetctl/change/planners.cpp tools/motetctl/change/planners.h \
	tools/motetctl/change/reloads.cpp tools/motetctl/change/reloads.h \
	tools/motetctl/change/transition.cpp tools/motetctl/change/transition.h \
	tools/motetctl/remote/messages.cpp tools/motetctl/remote/messages.h \
	tools/motetctl/remote/pacemaker_status.cpp tools/motetctl/remote/pacemaker_status.h \
	tools/motetctl/remote/transition.cpp tools/motetctl/remote/transition.h \
	tools/motetctl/remote/fencing.cpp tools/motetctl/remote/fencing.h \
	tools/motetctl/confdb/text.cpp tools/motetctl/confdb/text.h tools/motetctl/view/own_values.cpp tools/motetctl/view/own_values.h \
	tools/motetctl/change/silent_files.cpp tools/motetctl/change/silent_files.h \
	tools/motetctl/unit_options.cpp tools/motetctl/unit_options.h tools/motetctl/migrate/site_files.cpp tools/motetctl/migrate/site_files.h \
	tools/motetctl/migrate/steps.cpp tools/motetctl/migrate/steps.h
tools_libmotetctl_la_SOURCES += tools/motetctl/change/nodes.cpp tools/motetctl/change/nodes.h \
	tools/motetctl/check/failures.cpp tools/motetctl/check/look.h tools/motetctl/check/rows.h tools/motetctl/check/services.cpp \
	tools/motetctl/check/site.cpp tools/motetctl/check/site.h tools/motetctl/check/table.cpp tools/motetctl/check/table.h
tools_libmotetctl_la_SOURCES += tools/motetctl/view/explain.cpp tools/motetctl/view/explain.h
nodist_tools_libmotetctl_la_SOURCES = build-aux/health_page.cpp
CLEANFILES += build-aux/health_page.cpp
build-aux/health_page.cpp: $(srcdir)/docs/troubleshooting/health.md config.status
	$(AM_V_GEN)$(MKDIR_P) build-aux && { echo '#include "tools/motetctl/view/explain.h"'; \
		echo 'const char* const motet::ctl::kHealthPageFolder = "$(docdir)/docs/troubleshooting";'; \
		echo 'const char* const motet::ctl::kHealthPage = R"page('; cat $(srcdir)/docs/troubleshooting/health.md; echo ')page";'; } >$@
noinst_LTLIBRARIES += tools/libpacemakerxml.la
tools_libpacemakerxml_la_SOURCES = tools/motetctl/pacemaker_xml.cpp tools/motetctl/pacemaker_xml.h
tools_libpacemakerxml_la_CPPFLAGS = $(AM_CPPFLAGS) $(XML_CFLAGS)
tools_libpacemakerxml_la_LIBADD = $(XML_LIBS)
tools_libmotetctl_la_LIBADD = libs/health/libhealth.la tools/libpacemakerxml.la
bin_PROGRAMS += motetctl
motetctl_SOURCES = tools/motetctl/main.cpp tools/motetctl/config/config.cpp tools/motetctl/config/config.h tools/motetctl/change/create.cpp tools/motetctl/change/create.h \
	tools/motetctl/view/why_run.cpp tools/motetctl/view/why_run.h tools/motetctl/view/why_files.cpp tools/motetctl/view/why_files.h \
	tools/motetctl/view/archives.cpp tools/motetctl/view/archives.h tools/motetctl/view/journal.cpp tools/motetctl/view/journal.h tools/motetctl/view/screen.cpp
motetctl_SOURCES += tools/motetctl/lock/command.cpp tools/motetctl/lock/command.h \
	tools/motetctl/lock/contender.cpp tools/motetctl/lock/contender.h \
	tools/motetctl/lock/descendants.cpp tools/motetctl/lock/descendants.h \
	tools/motetctl/lock/guard.cpp tools/motetctl/lock/guard.h \
	tools/motetctl/lock/links.cpp tools/motetctl/lock/links.h \
	tools/motetctl/lock/list.cpp tools/motetctl/lock/list.h \
	tools/motetctl/lock/names.h tools/motetctl/lock/queue.h
motetctl_SOURCES += tools/motetctl/check/command.cpp tools/motetctl/check/command.h tools/motetctl/check/pacemaker.cpp \
	tools/motetctl/change/follow.cpp tools/motetctl/change/follow.h tools/motetctl/lock/groups.cpp tools/motetctl/lock/groups.h \
	tools/motetctl/remote/simulation.cpp tools/motetctl/remote/simulation.h
# Pacemaker looks only below /usr.
ocfdir = $(prefix)/lib/ocf/resource.d/motet
dist_ocf_SCRIPTS = etc/ocf/serving
motetctl_SOURCES += tools/motetctl/rsm/command.cpp tools/motetctl/rsm/command.h tools/motetctl/rsm/found.cpp tools/motetctl/rsm/found.h
motetctl_LDADD = libs/rsm/libcore.la $(witness_objects) -lcrypto tools/libmotetctl.la tools/libtools.la libs/metrics/libmetrics.la libs/config/libconfig.la libs/base/libbase.la libs/base/libversion.la
motetctl_SOURCES += tools/motetctl/confdb/confdb.cpp tools/motetctl/confdb/confdb.h tools/motetctl/confdb/confdb_tree.cpp tools/motetctl/confdb/confdb_tree.h tools/patience.cpp tools/patience.h
motetctl_SOURCES += tools/motetctl/confdb/changes.cpp tools/motetctl/confdb/changes.h
motetctl_SOURCES += tools/motetctl/migrate/check.cpp tools/motetctl/migrate/check.h tools/motetctl/migrate/this_site.cpp tools/motetctl/migrate/this_site.h
# Not libconfdb itself, which Corosync 3 lacks: "migrate --check" runs from the unpacked package, on Corosync's libraries.
motetctl_SOURCES += libs/client/confdb/connection.cpp libs/client/confdb/keys.cpp libs/client/confdb/objects.cpp
motetctl_LDADD += libs/client/libcorosync_common.la -lpthread
motetctl_SOURCES += tools/motetctl/sam/sam.cpp tools/motetctl/sam/sam.h tools/motetctl/sam/sam_run.cpp tools/motetctl/sam/sam_run.h libs/client/sam/api.cpp
motetctl_LDADD += libs/client/sam/libparts.la libs/client/libquorum.la libs/client/libcmap.la libs/ipc/libclient.la libs/ring/libring.la libs/base/libbase.la
motetctl_SOURCES += tools/motetctl/commands.cpp tools/motetctl/commands.h tools/motetctl/help.cpp tools/motetctl/help.h \
	tools/motetctl/files.cpp tools/motetctl/files.h \
	tools/motetctl/change/commands.cpp tools/motetctl/change/commands.h \
	tools/motetctl/remote/agent.cpp tools/motetctl/remote/agent.h tools/motetctl/remote/agent_main.cpp \
	tools/motetctl/remote/cfg_requests.cpp tools/motetctl/remote/cfg_requests.h \
	tools/motetctl/remote/own_files.cpp tools/motetctl/remote/own_files.h \
	tools/motetctl/remote/pacemaker.cpp tools/motetctl/remote/pacemaker.h \
	tools/motetctl/remote/surroundings.cpp tools/motetctl/remote/surroundings.h \
	tools/motetctl/remote/pacemaker_tools.h \
	tools/motetctl/remote/logins.cpp tools/motetctl/remote/logins.h tools/motetctl/remote/sessions.cpp tools/motetctl/remote/sessions.h \
	tools/motetctl/remote/audit_trail.cpp tools/motetctl/remote/audit_trail.h \
	tools/motetctl/remote/sudo.cpp tools/motetctl/remote/sudo.h \
	tools/motetctl/remote/witness.cpp tools/motetctl/remote/witness.h \
	tools/motetctl/remote/units.cpp tools/motetctl/remote/units.h \
	tools/motetctl/view/members.cpp tools/motetctl/view/members.h tools/motetctl/view/report.cpp tools/motetctl/view/cluster_status.cpp
motetctl_SOURCES += tools/motetctl/config/reading.cpp tools/motetctl/config/reading.h tools/motetctl/config/needs.cpp tools/motetctl/config/needs.h tools/motetctl/view/report_parts.cpp
motetctl_LDADD += libs/client/libcfg.la libs/client/libcpg.la libs/loop/libloop.la $(ARCHIVE_LIBS)
# Flags of its own, so that the library's source is not shared with libtool's objects.
motetctl_CXXFLAGS = $(AM_CXXFLAGS) $(ARCHIVE_CFLAGS)
dist_man8_MANS += docs/man/motetctl-lock.8 docs/man/motetctl-sam.8 docs/man/motet-sam.8
