# Packages on real systemd machines: most of an hour, and before that the time to build them for two releases. A part of it:
# MACHINES_STEPS="--only upgrade --keep". Debian unstable, on request: MACHINES_STEPS="--only releases". Packages that are
# there already, for instance from `make deb`: MACHINES_STEPS="--packages trixie=DIR".
EXTRA_DIST += tests/machines/machines tests/machines/build tests/machines/check.py tests/machines/lab.py \
	tests/machines/package.py tests/machines/cluster_tools.py tests/machines/database.py tests/machines/day_two.py tests/machines/fencing.py \
	tests/machines/witness.py tests/machines/architectures tests/machines/emulated tests/machines/tutorial.py tests/machines/automation.py \
	tests/machines/example_cluster.py tests/machines/tasks.py tests/machines/builds.py tests/machines/fips.py \
	tests/machines/load.py tests/machines/moves.py tests/machines/night.py tests/machines/upgrade.py
.PHONY: check-machines
check-machines: dist
	@$(prepare_goal)
	@CC='$(CC)' CXX='$(CXX)' $(PYTHON3) $(srcdir)/tests/machines/check.py --tarball '$(distdir).tar.xz' --version "$$($(build_version))" $(MACHINES_STEPS); \
	status=$$?; test $$status = 77 || exit $$status

# Other processors, emulated. One of them: ARCHITECTURES=arm64.
.PHONY: check-architectures
check-architectures: dist
	@$(prepare_goal)
	@$(srcdir)/tests/machines/architectures '$(distdir).tar.xz' $(ARCHITECTURES); status=$$?; test $$status = 77 || exit $$status

# Needs no machine.
dist_check_SCRIPTS += tests/machines/versions.py
cluster_tests += tests/machines/versions.py
