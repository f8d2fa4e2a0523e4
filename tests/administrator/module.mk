# tests/administrator: random commands and mistakes on machines. make check tests only its parts that need no machine.
dist_check_SCRIPTS += tests/administrator/judge_test.py
TESTS += tests/administrator/judge_test.py
EXTRA_DIST += \
	tests/administrator/cluster.py \
	tests/administrator/commands.py \
	tests/administrator/files.py \
	tests/administrator/guest \
	tests/administrator/image.py \
	tests/administrator/judge.py \
	tests/administrator/play.py \
	tests/administrator/search.py \
	tests/administrator/states.py

# make check-administrator SEED=7 replays one cluster; make check-administrator [SEEDS=28] [FIRST=1] [JOBS=4] plays many.
# SUITE=trixie plays on Debian 13, with Pacemaker 3. PACKAGES=DIR judges the packages that are there.
administrator_seeds = $(or $(SEED),$$(seq $(or $(FIRST),1) $$(($(or $(FIRST),1) + $(or $(SEEDS),28) - 1))))
.PHONY: check-administrator
check-administrator: dist
	@$(prepare_goal)
	@$(PYTHON3) $(srcdir)/tests/administrator/search.py $(administrator_seeds) $(if $(JOBS),--jobs $(JOBS)) $(if $(SUITE),--suite $(SUITE)) \
		$(if $(PACKAGES),--packages '$(PACKAGES)',--build '$(distdir).tar.xz' "$$($(build_version))")
