# Storage clusters on emulated machines. One part: KERNELS="--only drbd/udps"; KERNELS=--help lists the options.
EXTRA_DIST += tests/kernels/vms tests/kernels/witnessed.py tests/kernels/check.py tests/kernels/clusters.py tests/kernels/faults.py tests/kernels/rack.py \
	tests/kernels/arbitrated.py tests/kernels/enforcing.py tests/kernels/writer.c tests/kernels/locked_memory.py
.PHONY: check-kernels check-memory
check-kernels: $(if $(filter --packages --help,$(KERNELS)),,deb)
	@$(srcdir)/tools/prepare check-kernels
	@ENGINE='$(ENGINE)' $(PYTHON3) $(srcdir)/tests/kernels/check.py $(KERNELS)

check-memory: all tests/integration/clients/ordercheck$(EXEEXT) tests/integration/clients/quorum_witness$(EXEEXT) tests/bench/cpgload$(EXEEXT)
	@$(prepare_goal)
	@MOTET_BUILD='$(abs_builddir)' $(PYTHON3) $(srcdir)/tests/kernels/locked_memory.py
