# Front door of an unconfigured tree. `configure` writes GNUmakefile, which GNU make prefers to this file; until then
# every target below installs what is missing, configures and goes on there.
#   make | make check | make demo | make bench | make sim SEED=n | make lint | make install | make help
.PHONY: all check check-cluster check-long check-parity check-sanitized demo bench sim lint install dist distcheck check-rdma bench-rdma model fuzz deb deb-source rpm check-machines check-administrator check-kernels check-architectures check-release check-earlier check-witness witness witness-static help prepare
.NOTPARALLEL:
jobs := $(shell nproc 2>/dev/null || echo 1)

all check check-cluster check-long check-parity check-sanitized demo bench sim lint install dist distcheck check-rdma bench-rdma model fuzz deb deb-source rpm check-machines check-administrator check-kernels check-architectures check-release check-earlier check-witness: prepare
	@$(MAKE) --no-print-directory -f GNUmakefile -j$(jobs) $@

# These need neither the engine's libraries nor configure.
witness witness-static: prepare
	@$(MAKE) --no-print-directory -f witness/alone.mk -j$(jobs) $@

prepare:
	@tools/prepare $(MAKECMDGOALS)

help:
	@echo "make            build"
	@echo "make check      build, and run the quick tests, as any user; TEST=name runs any one test"
	@echo "make check-cluster  the other tests, as root: faults of the network, time-outs, Corosync and Pacemaker"
	@echo "make check-long the long forms of the tests, some hours; TEST=name runs one"
	@echo "make check-parity  the same histories on Corosync and on Motet, about 10 minutes; SEED=n replays one"
	@echo "make check-rdma three nodes over RDMA, in a virtual machine that needs root but no hardware"
	@echo "make bench-rdma speed over RDMA against UDP, in the same machine"
	@echo "make demo       a three-node cluster on 127.0.0.1-3, with a crash in it"
	@echo "make bench      speed, side by side with corosync where it is installed"
	@echo "make sim SEED=n one simulated run; SEEDS=n for many"
	@echo "make lint       include layering, format, static analysis"
	@echo "make fuzz       feed every parser and service with rubbish"
	@echo "make dist       the source tarball"
	@echo "make deb        Debian packages; make deb-source: their source package; make rpm: RPM packages"
	@echo "make witness    only the witness; make witness-static: as one file and as an image, for three architectures"
	@echo "make check-witness   a pair with each of these, the foreign ones emulated"
	@echo "make check-machines  the packages on real systemd machines, an hour or two"
	@echo "make check-administrator  random commands and mistakes on such machines; SEED=n replays one"
	@echo "make check-kernels   storage clusters on emulated machines, some hours"
	@echo "make check-architectures  a ring on arm64 and ppc64el, cross-built and emulated"
	@echo "make check-release  all that a release needs, for many hours; it goes on where it was interrupted"
	@echo "make check-earlier  the state, clients and rings of an earlier release: RELEASE=commit TREE=directory"
	@echo "make install    as configured (./configure --help); DESTDIR is honoured"
