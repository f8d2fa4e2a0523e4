# Builds the fuzz targets with clang, apart from the project's own build:
#   make -f tests/fuzz/targets.mk SRC=. OUT=/tmp/fuzz [NAME_fuzz ...]
# fuzz.py calls it. A new target needs a line that names the rooms it is linked with.
SRC ?= .
OUT ?= fuzz-build
# Clang takes the C++ library of the project's compiler, whose folder the loader need not know.
of_gcc = $(dir $(realpath $(shell $(CXX) -print-file-name=$1)))
CLANG := $(if $(shell command -v ccache),ccache) clang++-22 --gcc-install-dir=$(call of_gcc,libgcc.a)
RUNTIME := -Wl,-rpath,$(call of_gcc,libstdc++.so)
SANITIZE := address,undefined
FLAGS := -std=c++23 -D_GLIBCXX_ASSERTIONS -Wno-format-security -O1 -gline-tables-only -fno-omit-frame-pointer -fno-sanitize-recover=undefined -I$(SRC) -I$(SRC)/libs/client/include \
	-DMOTET_VERSION='"fuzz"' -DMOTET_LIBEXECDIR='"/nonexistent"' -DMOTET_SYSCONFDIR='"/nonexistent"' -DMOTET_RUNDIR='"/nonexistent"' \
	-DMOTET_STATEDIR='"/nonexistent"' -DHAVE_KNET=1 -DHAVE_MICROHTTPD=1 -MD -MP

# What an engine of a worker stands on.
ENGINE := libs/base libs/wire libs/feed libs/config libs/control libs/metrics libs/ring libs/loop libs/ipc libs/worker
QUORUM := workers/quorum workers/quorum/core
CONFDB := workers/confdb workers/confdb/core workers/confdb/reload
ROOMS_wire_fuzz := libs/base libs/wire tests/fuzz
ROOMS_services_fuzz := libs/base libs/wire tests/fuzz
ROOMS_ring_fuzz := libs/base libs/ring
ROOMS_server_fuzz := libs/base libs/ring libs/loop libs/ipc
ROOMS_cpg_fuzz := $(ENGINE) workers/cpg
ROOMS_quorum_fuzz := $(ENGINE) $(QUORUM)
ROOMS_sam_fuzz := $(ENGINE) workers/sam
ROOMS_confdb_fuzz := $(ENGINE) $(CONFDB)
ROOMS_store_fuzz := $(ENGINE) $(CONFDB)
ROOMS_restore_fuzz := $(ENGINE) $(CONFDB) workers/cpg $(QUORUM) workers/sam
ROOMS_reader_fuzz := $(ENGINE) $(CONFDB) $(QUORUM) reader
ROOMS_snapshot_fuzz := $(ENGINE) $(CONFDB) $(QUORUM)
ROOMS_control_fuzz := $(ENGINE) $(CONFDB) reader
ROOMS_pages_fuzz := $(ENGINE) $(CONFDB) workers/metrics
ROOMS_texts_fuzz := $(ENGINE) workers/sam libs/net membership/transport membership/transport/common membership/transport/knet supervisor/configuration
ROOMS_http_fuzz := $(ENGINE) workers/metrics
ROOMS_rdma_fuzz := libs/base libs/wire libs/seal libs/net membership/transport/sealed membership/transport/rdma membership/transport/common
ROOMS_udps_fuzz := libs/base libs/wire libs/loop libs/seal libs/net membership/transport/sealed membership/transport/udps membership/transport/common
ROOMS_heartbeat_fuzz := libs/base libs/wire libs/witness libs/seal libs/net membership/leases membership/detector
ROOMS_inquiry_fuzz := libs/base libs/wire admin
ROOMS_trial_fuzz := libs/base libs/config membership/trial
ROOMS_rsm_messages_fuzz := libs/base libs/rsm libs/rsm/core
ROOMS_rsm_files_fuzz := libs/base libs/rsm libs/rsm/core
ROOMS_file_edit_fuzz := libs/base libs/config reader
ROOMS_witness_fuzz := libs/base libs/witness libs/seal libs/net witness/core
ROOMS_pacemaker_fuzz := libs/base tools/motetctl
ROOMS_why_fuzz := libs/base tools/motetctl tools/motetctl/incidents tools/motetctl/view
LIBS_pacemaker_fuzz := -lxml2
LIBS_why_fuzz := -lxml2
LIBS_witness_fuzz := -lcrypto
LIBS_heartbeat_fuzz := -lcrypto
LIBS_file_edit_fuzz := -lyaml-cpp
LIBS_reader_fuzz := -lyaml-cpp
LIBS_control_fuzz := -lyaml-cpp
LIBS_pages_fuzz := -lmicrohttpd
LIBS_http_fuzz := -lmicrohttpd
LIBS_rdma_fuzz := -lcrypto
LIBS_udps_fuzz := -lcrypto
LIBS_texts_fuzz := -lcrypto

# Of these rooms only a part; of all others everything but what only a program needs.
PART_libs/ipc := backlog event_pool overflow server server_laggards server_output
PART_libs/worker := journal requests start
PART_admin := inquiry
PART_tests/fuzz := exercise
PART_membership/trial := probe trial
PART_libs/witness := channel messages
PART_tools/motetctl := pacemaker_xml
PART_tools/motetctl/view := layout why why_incidents
PART_libs/rsm := directory_lock log_file store
PART_supervisor/configuration := keyfile
PART_membership/transport := key
PART_membership/transport/knet := notes note_reader
PART_membership/transport/rdma := link link_group link_traffic peer
PART_membership/transport/common := segments watch

TARGETS := $(patsubst ROOMS_%,%,$(filter ROOMS_%_fuzz,$(.VARIABLES)))
ifneq ($(shell pkg-config --exists libmicrohttpd && echo yes),yes)
TARGETS := $(filter-out http_fuzz pages_fuzz,$(TARGETS))
endif
all: $(TARGETS)
.PHONY: all $(TARGETS)

OBJ_FLAGS := $(FLAGS) -fsanitize=fuzzer-no-link,$(SANITIZE)
# Reading the standard library's headers is a third of the work, so it is done once. The sum stands for the result in ccache.
STANDARD := algorithm array deque functional map memory optional set span string variant vector
$(OUT)/standard.pch:
	@mkdir -p $(OUT) && printf '#include <%s>\n' $(STANDARD) >$(OUT)/standard.h
	CCACHE_DISABLE=1 $(CLANG) $(OBJ_FLAGS) -fpch-instantiate-templates -x c++-header -o $@ $(OUT)/standard.h
	$(CLANG) -std=c++23 -D_GLIBCXX_ASSERTIONS -E -P -dD -x c++ $(OUT)/standard.h | sha256sum >$@.sum
$(OUT)/obj/%.o: $(SRC)/%.cpp | $(OUT)/standard.pch
	@mkdir -p $(dir $@)
	$(CLANG) $(OBJ_FLAGS) -include-pch $(OUT)/standard.pch -c -o $@ $<
$(OUT)/obj/tools/motetctl/pacemaker_xml.o: OBJ_FLAGS += $(shell pkg-config --cflags libxml-2.0)
# The checks of a configuration run at every change of a live key and would take nine tenths of the time. They have targets of their own, so
# engines get them without sanitizers.
$(OUT)/fast/%.o: $(SRC)/%.cpp
	@mkdir -p $(dir $@)
	$(CLANG) $(FLAGS) -O2 -c -o $@ $<
FAST := confdb_fuzz quorum_fuzz sam_fuzz restore_fuzz store_fuzz cpg_fuzz file_edit_fuzz

sources = $(if $(PART_$1),$(patsubst %,$(SRC)/$1/%.cpp,$(PART_$1)),$(filter-out %/main.cpp %/reader/requests.cpp,$(wildcard $(SRC)/$1/*.cpp)))
library = $(OUT)/$(if $(and $(filter libs/config,$2),$(filter $1,$(FAST))),fast,obj)/$2.a
# A room that has moved would only show when its targets are linked.
$(foreach target,$(TARGETS),$(foreach room,$(ROOMS_$(target)),$(if $(call sources,$(room)),,$(error $(target): $(room) has no sources))))
$(foreach file,$(wildcard $(SRC)/tests/fuzz/*_fuzz.cpp),$(if $(ROOMS_$(basename $(notdir $(file)))),,$(error $(file) has no rooms)))
define archive
$(OUT)/$1/$2.a: $(patsubst $(SRC)/%.cpp,$(OUT)/$1/%.o,$(call sources,$2))
	@rm -f $$@
	@ar rcs $$@ $$^
endef
$(foreach room,$(sort $(foreach target,$(TARGETS),$(ROOMS_$(target)))),$(eval $(call archive,obj,$(room))))
$(eval $(call archive,fast,libs/config))

define program
$1: $(OUT)/bin/$1
$(OUT)/bin/$1: $(OUT)/obj/tests/fuzz/$1.o $(foreach room,$(ROOMS_$1),$(call library,$1,$(room)))
	@mkdir -p $$(dir $$@)
	$(CLANG) $(FLAGS) $(RUNTIME) -fsanitize=fuzzer,$(SANITIZE) -o $$@ $$< -Wl,--start-group $$(filter %.a,$$^) -Wl,--end-group $(LIBS_$1)
endef
$(foreach target,$(TARGETS),$(eval $(call program,$(target))))
# A line for each target, with all that it is linked with.
.PHONY: sources
sources:
	@$(foreach target,$(TARGETS),echo $(SRC)/tests/fuzz/$(target).cpp $(foreach room,$(ROOMS_$(target)),$(call sources,$(room)));)
.SECONDARY:
-include $(shell find $(OUT) -name '*.d' 2>/dev/null)
