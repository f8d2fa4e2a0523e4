# The witness without the engine, and without autotools. It needs GCC 16, libcrypto, libseccomp and libcap-ng.
#   make witness          OUT/motet-witness, for this machine
#   make witness-static   OUT/motet-witness-ARCH, its image .oci.tar and its bill of materials .cdx.json, for each of ARCHITECTURES
SRC ?= .
OUT ?= build-witness
ARCHITECTURES ?= amd64 arm64 armhf
CXXFLAGS ?= -O2
version := $(shell $(SRC)/etc/packaging/version $$(sed -n 's/^AC_INIT[^0-9]*\([0-9.]*\).*/\1/p' $(SRC)/configure.ac))

sources := $(filter-out %/static_program.cpp %/caller.cpp,$(wildcard $(addprefix $(SRC)/,witness/*.cpp witness/core/*.cpp libs/witness/*.cpp \
	libs/seal/*.cpp libs/net/*.cpp libs/sandbox/*.cpp libs/loop/loop.cpp libs/base/crc32c.cpp libs/base/log.cpp libs/base/text.cpp)))
# The two sizes are for 32-bit machines: large disks, and the year 2038.
flags = -std=c++23 -Wall -Wextra -Wno-psabi -I$(SRC) -D_FILE_OFFSET_BITS=64 -D_TIME_BITS=64 -fPIE -fstack-protector-strong \
	-D_FORTIFY_SOURCE=2 -D_GLIBCXX_ASSERTIONS -ffunction-sections -fdata-sections -fno-strict-aliasing -MD -MP $(CPPFLAGS) $(CXXFLAGS)
linking = -pthread -Wl,--gc-sections,-z,relro,-z,now $(LDFLAGS) -lseccomp -lcap-ng -lcrypto

.PHONY: witness witness-static static-files always
.SECONDARY:
.DELETE_ON_ERROR:
witness: $(OUT)/motet-witness
witness-static:
	@$(SRC)/etc/packaging/static_witnesses '$(version)' $(OUT) $(ARCHITECTURES)
# That script makes this goal in a system that has the compilers.
static-files: $(ARCHITECTURES:%=$(OUT)/motet-witness-%.oci.tar) $(ARCHITECTURES:%=$(OUT)/motet-witness-%.cdx.json)

$(OUT)/version.cpp: always
	@mkdir -p $(OUT) && echo 'namespace motet { const char* version() { return "$(version)"; } }' >$@.new
	@cmp -s $@.new $@ && rm $@.new || mv $@.new $@

# $1: the folder of the objects, $2: the compiler, $3: what has to be there first.
define objects
$(OUT)/$1/%.o: $(SRC)/%.cpp | $3
	@mkdir -p $$(@D) && echo "  CXX      $$@" && $2 $$(flags) -c -o $$@ $$<
-include $(sources:$(SRC)/%.cpp=$(OUT)/$1/%.d)
endef

$(eval $(call objects,native,$(CXX)))
$(OUT)/motet-witness: $(sources:$(SRC)/%.cpp=$(OUT)/native/%.o) $(OUT)/version.cpp
	@echo "  CXXLD    $@" && $(CXX) -pie -o $@ $^ $(linking) -static-libstdc++

triplet_amd64 := x86_64-linux-gnu
triplet_arm64 := aarch64-linux-gnu
triplet_armhf := arm-linux-gnueabihf

# The linker warns of lookups in libcrypto that the witness never calls, and of those that static_program.cpp confines to files.
# The C library of armhf has no start for a static program at a random address.
define static_program
$(call objects,$1,$2-g++ -isystem $(OUT)/$1/root/usr/include -isystem $(OUT)/$1/root/usr/include/$2,$(OUT)/$1/root)
$(OUT)/motet-witness-$1: $(sources:$(SRC)/%.cpp=$(OUT)/$1/%.o) $(OUT)/$1/witness/static_program.o $(OUT)/version.cpp
	@echo "  CXXLD    $$@" && $2-g++ $(if $(filter armhf,$1),-static,-static-pie) -s -o $$@ $$^ -L$(OUT)/$1/root/usr/lib/$2 -L$(OUT)/$1/root/lib/$2 $$(linking) -lz -lzstd -latomic \
		-Wl,--trace >$$@.inputs 2>$$@.log || { cat $$@.log; false; }
endef
$(foreach one,$(ARCHITECTURES),$(eval $(call static_program,$(one),$(triplet_$(one)))))

$(OUT)/%/root:
	@$(SRC)/etc/packaging/static_libraries $* $@

$(OUT)/motet-witness-%.oci.tar: $(OUT)/motet-witness-% $(SRC)/etc/packaging/oci_image.py
	@echo "  OCI      $@" && python3 $(SRC)/etc/packaging/oci_image.py $< $* '$(version)' $@

$(OUT)/motet-witness-%.cdx.json: $(OUT)/motet-witness-% $(SRC)/etc/packaging/bill_of_materials.py
	@echo "  SBOM     $@" && python3 $(SRC)/etc/packaging/bill_of_materials.py '$(version)' $< >$@
