# Most of the time of a compilation goes into reading headers, so the sources of each library and program are compiled several at
# once, in units that units.py makes. make UNITS=no compiles file by file, which is quicker while one file is edited again and again.
#
# This is GNU make, not automake: configure includes it ahead of automake's rules, whose lists of objects it replaces.
unit_targets := $(subst /,_,$(subst .,_,$(subst -,_,$(LTLIBRARIES) $(check_LTLIBRARIES) $(PROGRAMS) $(check_PROGRAMS))))
ifneq ($(UNITS),no)
units = build-aux/units
unit_sources := $(sort $(filter %.cpp,$(foreach target,$(unit_targets),$($(target)_SOURCES))))
unit_list := $(strip $(foreach target,$(unit_targets),$(target) $($(target)_SOURCES) $(am_$(target)_OBJECTS) $(nodist_$(target)_OBJECTS);))

ifeq ($(filter %clean dist distdir distdir-am lint,$(MAKECMDGOALS)),)
# Written while this is read and not by a rule, which could run with the lists of a GNUmakefile that is being replaced.
ifneq ($(unit_list),$(strip $(file <$(units)/list)))
$(shell $(MKDIR_P) $(units))$(file >$(units)/list,$(unit_list))
endif
include $(units)/rules.mk
-include $(wildcard $(units)/*.d)
endif

$(units)/rules.mk: $(units)/list $(srcdir)/tools/units.py $(wildcard $(addprefix $(srcdir)/,$(unit_sources)))
	@$(PYTHON3) $(srcdir)/tools/units.py $(srcdir) $(units) <$(units)/list

# GCC takes every included file for a header, where a class must not have members of a private type.
unit_compile = $(CXX) $(DEFS) $(DEFAULT_INCLUDES) $(or $($(unit_of)_CPPFLAGS),$(AM_CPPFLAGS)) $(CPPFLAGS) \
	$(or $($(unit_of)_CXXFLAGS),$(AM_CXXFLAGS)) -Wno-subobject-linkage $(CXXFLAGS) -MT $@ -MD -MP -MF $@.d -c -o $@ $<
$(units)/%.o: $(units)/%.cpp
	$(AM_V_CXX)$(unit_compile)
$(units)/%.lo: $(units)/%.cpp
	$(AM_V_CXX)$(LIBTOOL) $(AM_V_lt) --tag=CXX --mode=compile $(unit_compile)
endif

include $(srcdir)/tools/quick.mk
