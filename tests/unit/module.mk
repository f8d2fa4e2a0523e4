# One program a room, each in a fragment of its own; each test file stands at the path of what it tests.

# Reading GoogleTest's and the standard library's headers is half of what a test file costs to compile, so they are compiled once.
# A compiler that cannot use the result reads them as usual. The result differs from run to run, so ccache is given a sum of the text.
unit_test_CPPFLAGS = $(AM_CPPFLAGS) $(GTEST_CFLAGS) -include build-aux/precompiled.h
unit_test_objects = $(foreach program,$(filter tests/unit/%,$(check_PROGRAMS)),$($(subst /,_,$(program))_OBJECTS))
$(unit_test_objects): | build-aux/precompiled.h.gch
build-aux/precompiled.h.gch: tests/unit/precompiled.h config.status
	$(AM_V_GEN)$(MKDIR_P) build-aux && cp $< build-aux/precompiled.h && CCACHE_DISABLE=1 $(CXXCOMPILE) $(GTEST_CFLAGS) -x c++-header build-aux/precompiled.h -o $@
	@$(CXXCOMPILE) $(GTEST_CFLAGS) -E -P -dD -x c++ build-aux/precompiled.h | sha256sum >$@.sum
# Optimising the tests' own code takes longer than running it. The libraries that they test keep the configured flags.
$(unit_test_objects) build-aux/precompiled.h.gch: private override CXXFLAGS += -Og
EXTRA_DIST += tests/unit/free_port.h tests/unit/precompiled.h
CLEANFILES += build-aux/precompiled.h.gch.sum build-aux/precompiled.h build-aux/precompiled.h.gch

include tests/unit/wire.mk
include tests/unit/ring.mk
include tests/unit/ipc.mk
include tests/unit/crash.mk
include tests/unit/client.mk
include tests/unit/cfg.mk
include tests/unit/config.mk
include tests/unit/supervisor.mk
include tests/unit/totem.mk
include tests/unit/sync.mk
include tests/unit/membership.mk
include tests/unit/take_over.mk
include tests/unit/rdma.mk
include tests/unit/cpg.mk
include tests/unit/sam.mk
include tests/unit/examples.mk
include tests/unit/quorum.mk
include tests/unit/confdb.mk
include tests/unit/snapshots.mk
include tests/unit/knet.mk
include tests/unit/tools.mk
include tests/unit/rsm.mk
