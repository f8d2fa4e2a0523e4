check_PROGRAMS += tests/bench/cpgload
tests_bench_cpgload_SOURCES = tests/bench/cpgload.c
tests_bench_cpgload_CFLAGS = $(AM_CFLAGS) -pthread
tests_bench_cpgload_LDADD = libs/client/libcpg.la libs/client/libcorosync_common.la -lpthread

# libmotet-rsm beside libraft and etcd, part of make bench.
check_PROGRAMS += tests/bench/rsmload
tests_bench_rsmload_SOURCES = tests/bench/rsmload.cpp
tests_bench_rsmload_LDADD = libs/client/libmotet-rsm.la
EXTRA_DIST += tests/bench/rsm.py tests/bench/pauses.py tests/bench/raftload.cpp

# Networks with a rate, loss and delay, part of make bench.
EXTRA_DIST += tests/bench/wires/cells.py tests/bench/wires/client.c tests/bench/wires/delay.c \
	tests/bench/wires/measure.py tests/bench/wires/network.py tests/bench/wires/wires.py

# The traffic of pmxcfs, part of make bench.
EXTRA_PROGRAMS += tests/bench/replicated_files
tests_bench_replicated_files_SOURCES = tests/bench/replicated_files.c
tests_bench_replicated_files_LDADD = libs/client/libcpg.la libs/client/libquorum.la libs/client/libcorosync_common.la
EXTRA_DIST += tests/bench/replicated_files.py

# cmap beside corosync's, part of make bench.
EXTRA_PROGRAMS += tests/bench/cmapload
tests_bench_cmapload_SOURCES = tests/bench/cmapload.c
tests_bench_cmapload_LDADD = libs/client/libcmap.la libs/client/libcorosync_common.la
EXTRA_DIST += tests/bench/at_rest.py tests/bench/cmap.py tests/bench/pair.py
EXTRA_DIST += tests/bench/bench tests/bench/many_nodes.py tests/bench/protection.py tests/bench/run.py tests/bench/cluster.sh tests/bench/engines/corosync.sh \
	tests/bench/engines/motet.sh tests/bench/engines/mixed.sh

# One worker against a scripted membership and clients; built on request: make tests/bench/worker_path
EXTRA_PROGRAMS += tests/bench/worker_path
tests_bench_worker_path_SOURCES = tests/bench/worker_path.cpp
tests_bench_worker_path_LDADD = libs/feed/libfeed.la libs/ring/libring.la libs/loop/libloop.la libs/control/libcontrol.la \
	libs/config/libconfig.la libs/wire/libwire.la libs/base/libbase.la

# libknet with nothing above it: what a transport on it can reach. Built on request: make tests/bench/knet_alone
if HAVE_KNET
EXTRA_PROGRAMS += tests/bench/knet_alone
tests_bench_knet_alone_SOURCES = tests/bench/knet_alone.cpp
tests_bench_knet_alone_CPPFLAGS = $(AM_CPPFLAGS) $(KNET_CFLAGS)
tests_bench_knet_alone_LDADD = $(KNET_LIBS)
endif

# The same for the kernel and the cipher of udps.
EXTRA_PROGRAMS += tests/bench/udps_alone
tests_bench_udps_alone_SOURCES = tests/bench/udps_alone.cpp
tests_bench_udps_alone_CPPFLAGS = $(AM_CPPFLAGS) $(CRYPTO_CFLAGS)
tests_bench_udps_alone_LDADD = $(CRYPTO_LIBS)
