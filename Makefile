# Front door of an unconfigured tree. `configure` writes GNUmakefile, which GNU make prefers to this file; until then
# every target below installs what is missing, configures and goes on there.
#   make | make check | make demo | make bench | make sim SEED=n | make lint | make install | make help
.PHONY: all check check-cluster check-long check-parity check-sanitized demo bench sim lint install dist distcheck check-rdma bench-rdma model fuzz deb deb-source rpm check-machines check-administrator check-kernels check-architectures check-release check-earlier check-packaging lint-all check-witness check-memory witness witness-static help prepare
.NOTPARALLEL:
jobs := $(shell nproc 2>/dev/null || echo 1)

all check check-cluster check-long check-parity check-sanitized demo bench sim lint install dist distcheck check-rdma bench-rdma model fuzz deb deb-source rpm check-machines check-administrator check-kernels check-architectures check-release check-earlier check-packaging lint-all check-witness check-memory: prepare
	@$(MAKE) --no-print-directory -f GNUmakefile -j$(jobs) $@

# These need neither the engine's libraries nor configure.
witness witness-static: prepare
	@$(MAKE) --no-print-directory -f witness/alone.mk -j$(jobs) $@

prepare:
	@tools/prepare $(MAKECMDGOALS)

help:
	@echo "Every day:"
	@echo "make                 build"
	@echo "make check           run the quick tests, as any user; TEST=name runs any one test"
	@echo "make check-cluster   run the other tests, as root: faults, Corosync and Pacemaker"
	@echo "make sim             simulate 1000 clusters with random faults"
	@echo "make lint            check layering, format and static analysis"
	@echo "make demo            show three nodes on this machine, with a crash"
	@echo
	@echo "In every suite, SEED=n replays one seed; SEEDS=n and FIRST=n choose many."
	@echo
	@echo "To install and to package:"
	@echo "make install         as configured (./configure --help); DESTDIR is honoured"
	@echo "make deb             Debian packages; make deb-source: their source package"
	@echo "make rpm             RPM packages"
	@echo "make dist            the source tarball"
	@echo "make witness         only the witness; make witness-static: as one file, and an image"
	@echo
	@echo "Longer tests, and benchmarks:"
	@echo "make check-long      the long forms of the tests, some hours; TEST=name runs one"
	@echo "make fuzz            feed every parser and service with rubbish"
	@echo "make check-parity    the same histories on Corosync and on Motet, about 10 minutes"
	@echo "make check-machines  the packages on real systemd machines, about an hour"
	@echo "make check-administrator  random commands and mistakes on such machines"
	@echo "make check-kernels   storage clusters on emulated machines, some hours; one of them:"
	@echo "                     KERNELS=\"--only drbd/udps\""
	@echo "make check-memory    the locking of all memory, on an emulated machine"
	@echo "make check-rdma      three nodes over RDMA, on an emulated machine"
	@echo "make check-witness   a pair with each form of the witness"
	@echo "make check-architectures  a ring on arm64 and ppc64el, cross-built and emulated"
	@echo "make check-earlier   the state, clients and rings of the last release with this build"
	@echo "make check-packaging the tarball, the source package and RPM with their tests; two equal builds"
	@echo "make check-sanitized the unit tests and the simulator under the sanitizers"
	@echo "make model           the deep search of the quorum decision, most of an hour"
	@echo "make lint-all        static analysis of all sources, not only of the changed ones"
	@echo "make check-release   the gate of a release, two and a half hours; docs/internals/testing.md"
	@echo "                     says which of these suites it runs, and when the others are due"
	@echo "make bench           speed, side by side with Corosync where it is installed"
	@echo "make bench-rdma      speed over RDMA against UDP, on an emulated machine"
