# Whether the current commit can be released. PARTS="rdma machines" runs only the parts whose names begin so.
EXTRA_DIST += tests/release/build-earlier tests/release/check.py tests/release/earlier.py tests/release/parts.py
EXTRA_DIST += tests/in-idle-time tests/release/packages.py tests/release/source-package tests/release/two-builds
.PHONY: check-release check-earlier
check-release:
	@$(srcdir)/tools/prepare check-release
	@$(PYTHON3) $(srcdir)/tests/release/check.py $(PARTS)

# The state, clients and rings of the release with the commit RELEASE, which is built in TREE unless it is there.
# 0.1 and 0.2 have no leases, so an upgrade restarts their nodes, and the tests of a take-over leave them out.
check-earlier: tests-built
	@test -n '$(RELEASE)' -a -n '$(TREE)' || { echo "usage: make check-earlier RELEASE=COMMIT TREE=DIRECTORY"; exit 2; }
	@$(prepare_goal)
	@$(srcdir)/tests/release/build-earlier '$(RELEASE)' '$(TREE)'
	@MOTET_BUILD='$(abs_builddir)'; MOTET_OTHER_BUILD='$(abspath $(TREE))'; export MOTET_BUILD MOTET_OTHER_BUILD; status=0; \
	$(PYTHON3) $(srcdir)/tests/release/earlier.py "$$MOTET_OTHER_BUILD" || status=1; \
	$(PYTHON3) $(srcdir)/tests/integration/compatibility/upgrade.py "$$MOTET_OTHER_BUILD" || status=1; \
	case $$($(PYTHON3) $(srcdir)/tests/releases.py "$$(git -C "$$MOTET_OTHER_BUILD" rev-parse HEAD)") in \
	    0.1 | 0.2) ;; \
	    *) $(PYTHON3) $(srcdir)/tests/integration/quorum/suspend.py || status=1; \
	       $(PYTHON3) $(srcdir)/tests/integration/supervisor/memory.py || status=1 ;; \
	esac; \
	case $$($(PYTHON3) $(srcdir)/tests/releases.py "$$(git -C "$$MOTET_OTHER_BUILD" rev-parse HEAD)") in \
	    0.[1-6]) ;; \
	    *) $(PYTHON3) $(srcdir)/tests/integration/rsm/rsm_linearizable.py || status=1 ;; \
	esac; \
	exit $$status

dist_check_SCRIPTS += tests/release/release_test.py
TESTS += tests/release/release_test.py
