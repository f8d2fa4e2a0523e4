# Fuzz targets and what runs them; what the decoders of messages are fed first lies in tests/vectors. Needs clang-22; without it the
# test is skipped. make fuzz [SECONDS=60] [TARGETS="cpg_fuzz ring_fuzz"]
dist_check_SCRIPTS += tests/fuzz/fuzz.py
cluster_tests += tests/fuzz/fuzz.py
.PHONY: fuzz fuzz-built
fuzz-built:
	@CXX='$(CXX)' $(PYTHON3) $(srcdir)/tests/fuzz/fuzz.py --build '$(abs_builddir)/fuzz-build' --only-build
fuzz:
	@$(prepare_goal)
	@CXX='$(CXX)' $(PYTHON3) $(srcdir)/tests/fuzz/fuzz.py --build '$(abs_builddir)/fuzz-build' --seconds $(or $(SECONDS),60) $(TARGETS)
