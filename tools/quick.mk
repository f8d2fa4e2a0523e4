# A tree whose first goal is the demo or the quick tests is built sooner: with little optimisation, and with the headers of
# the standard library compiled once. tools/prepare marks such a tree.
#
# What is installed or measured has to be fully optimised. So those goals, flags of the user and QUICK=no rebuild the tree for good.
optimisation = build-aux/optimisation
ifneq ($(wildcard $(optimisation)),)
all_objects = $(foreach target,$(unit_targets),$($(target)_OBJECTS))
$(all_objects) build-aux/precompiled.h.gch: $(optimisation)

usual_flags := $(and $(COLD_CXXFLAGS),$(filter file,$(origin CXXFLAGS)))
QUICK ?= $(if $(usual_flags),$(if $(filter install% bench% tests/bench/% model check-long,$(MAKECMDGOALS)),no),no)
dry_run = $(findstring n,$(firstword -$(MAKEFLAGS)))
ifeq ($(file <$(optimisation)) $(QUICK)$(dry_run),quick no)
$(info This tree was built with little optimisation, and is now built again.)
$(file >$(optimisation),full)
# An installation alone would compile on one processor.
.PHONY: rebuilt
install: rebuilt
rebuilt:
	@$(if $(filter -j%,$(MAKEFLAGS)),:,$(MAKE) --no-print-directory -j$(shell nproc) all)
endif

ifeq ($(file <$(optimisation)),quick)
CXXFLAGS = -Og
COLD_CXXFLAGS =
# The models run for longer than it takes to optimise them.
$(tests_model_quorum_model_OBJECTS) $(workers_quorum_libcore_la_OBJECTS): private override CXXFLAGS += -O1
standard_headers = algorithm array atomic charconv cstring deque functional map memory optional set span string variant vector
# The unit tests have a precompiled header of their own, and a compiler takes only one.
quick_objects = $(filter-out $(unit_test_objects),$(all_objects))
$(quick_objects): private override CXXFLAGS += -include build-aux/standard.h
$(quick_objects): | build-aux/standard.h.gch/program build-aux/standard.h.gch/library
build-aux/standard.h:
	@printf '#include <%s>\n' $(standard_headers) >$@
# The compiler takes the file of this folder that fits its flags.
build-aux/standard.h.gch/%: build-aux/standard.h config.status
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(CXXCOMPILE) $(if $(filter library,$*),-fPIC -DPIC) -c -x c++-header $< -o $@
endif
endif
