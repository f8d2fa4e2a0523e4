# tests/parity: the same history on Corosync and on Motet. make check tests only its parts that start no node.
dist_check_SCRIPTS += tests/parity/parity_test.py
TESTS += tests/parity/parity_test.py
EXTRA_DIST += \
	tests/parity/compare.py \
	tests/parity/draw.py \
	tests/parity/history.py \
	tests/parity/listed.py \
	tests/parity/order.py \
	tests/parity/parity.py \
	tests/parity/play.py \
	tests/parity/seen.py \
	tests/parity/verdicts.py

# make check-parity SEED=7 [STEPS="1 2 5"] replays one history; make check-parity [SEEDS=40] [FIRST=1] [JOBS=6] plays many.
# RELEASE=TREE judges the Motet that is built there.
parity_options = $(if $(SEED),--seed $(SEED)) $(if $(STEPS),--steps $(STEPS)) $(if $(SEEDS),--seeds $(SEEDS)) \
	$(if $(FIRST),--first $(FIRST)) $(if $(JOBS),--jobs $(JOBS)) $(if $(RELEASE),--release '$(RELEASE)')
.PHONY: check-parity
check-parity: all tests/integration/clients/quorum_witness$(EXEEXT) tests/bench/cpgload$(EXEEXT)
	@$(prepare_goal)
	@MOTET_BUILD='$(abs_builddir)' $(PYTHON3) $(srcdir)/tests/parity/parity.py $(parity_options)
