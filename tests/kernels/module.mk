# Storage clusters on emulated machines. One part: KERNELS="--only drbd/udps"; KERNELS=--help lists the options.
EXTRA_DIST += tests/kernels/vms tests/kernels/witnessed.py tests/kernels/check.py tests/kernels/clusters.py tests/kernels/faults.py tests/kernels/rack.py \
	tests/kernels/arbitrated.py tests/kernels/enforcing.py tests/kernels/writer.c
.PHONY: check-kernels
check-kernels: $(if $(filter --packages --help,$(KERNELS)),,deb)
	@$(srcdir)/tools/prepare check-kernels
	@ENGINE='$(ENGINE)' $(PYTHON3) $(srcdir)/tests/kernels/check.py $(KERNELS)
