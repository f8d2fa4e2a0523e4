# Whether the last commit can be released. PARTS="rdma machines" repeats only the parts whose names begin so.
EXTRA_DIST += tests/release/check.py tests/release/earlier.py tests/release/last_release.py tests/release/parts.py
EXTRA_DIST += tests/in-idle-time tests/release/packages.py tests/release/source-package tests/release/two-builds
.PHONY: check-release check-earlier check-packaging lint-all
check-release:
	@$(srcdir)/tools/prepare check-release
	@$(PYTHON3) $(srcdir)/tests/release/check.py $(PARTS)

# The state, clients and rings of the last release, whose packages are built unless they are there.
check-earlier: all tests/integration/clients/ordercheck$(EXEEXT) tests/integration/clients/quorum_witness$(EXEEXT) \
	tests/bench/cpgload$(EXEEXT) tests/bench/rsmload$(EXEEXT)
	@$(prepare_goal)
	@MOTET_OTHER_BUILD=$$($(PYTHON3) $(srcdir)/tests/release/last_release.py) || { echo "$$MOTET_OTHER_BUILD"; exit 1; }; \
	MOTET_BUILD='$(abs_builddir)'; export MOTET_BUILD MOTET_OTHER_BUILD; status=0; \
	$(PYTHON3) $(srcdir)/tests/release/earlier.py "$$MOTET_OTHER_BUILD" || status=1; \
	$(PYTHON3) $(srcdir)/tests/integration/compatibility/upgrade.py "$$MOTET_OTHER_BUILD" || status=1; \
	$(PYTHON3) $(srcdir)/tests/integration/rsm/rsm_linearizable.py || status=1; \
	exit $$status

# The tarball, Debian's source package and the RPM packages are built with their tests, and two builds give the same files.
check-packaging:
	@$(prepare_goal)
	@$(MAKE) --no-print-directory distcheck
	@cd $(srcdir) && unset MAKEFLAGS MFLAGS MAKELEVEL && tests/release/source-package && tests/release/two-builds --check

# make lint analyses only what has changed since the last release.
lint-all:
	@$(prepare_goal)
	@cd $(srcdir) && CI=1 CXX='$(filter-out %ccache,$(CXX))' $(PYTHON3) tests/lint/new_files.py --all

dist_check_SCRIPTS += tests/release/release_test.py
TESTS += tests/release/release_test.py
