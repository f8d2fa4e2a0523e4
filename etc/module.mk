noinst_PROGRAMS += etc/examples/kvstore/kvstore
etc_examples_kvstore_kvstore_SOURCES = etc/examples/kvstore/kvstore.c
etc_examples_kvstore_kvstore_CPPFLAGS = $(rsm_CPPFLAGS)
etc_examples_kvstore_kvstore_LDADD = libs/client/libmotet-rsm.la

EXTRA_DIST += etc/examples/kvstore/demo.py
dist_examples_DATA += etc/examples/announce.c etc/examples/bulk.c etc/examples/elect.c etc/examples/playground.py \
	etc/examples/shared-key.c etc/examples/test-announce.sh

# A complete service of somebody else's, built like one: against the installed interface alone.
noinst_PROGRAMS += etc/examples/counter/counter etc/examples/counter/counter-client
etc_examples_counter_counter_SOURCES = etc/examples/counter/counter.cpp
etc_examples_counter_counter_CPPFLAGS = -I$(top_srcdir)/libs/worker/include
etc_examples_counter_counter_LDADD = libs/worker/libmotet-service.la
etc_examples_counter_counter_client_SOURCES = etc/examples/counter/counter-client.cpp
etc_examples_counter_counter_client_CPPFLAGS = -I$(top_srcdir)/libs/worker/include
etc_examples_counter_counter_client_LDADD = libs/worker/libmotet-service-client.la
counterexampledir = $(examplesdir)/counter
dist_counterexample_DATA = etc/examples/counter/counter.cpp etc/examples/counter/counter-client.cpp

# SELinux takes a module's name from its file, so each policy has a folder.
dist_script_SCRIPTS = etc/selinux/motet-selinux
selinuxdebiandir = $(datadir)/motet/selinux/debian
dist_selinuxdebian_DATA = etc/selinux/debian/motet.cil
selinuxredhatdir = $(datadir)/motet/selinux/redhat
dist_selinuxredhat_DATA = etc/selinux/redhat/motet.cil

include etc/packaging/module.mk
