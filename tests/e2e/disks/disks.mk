# SPDX-License-Identifier: BSD-3-Clause
#
# disks.mk: runs the tests on real ZFS and real thin pools of LVM.

DISKS := $(sort $(wildcard tests/e2e/disks/thin-*.sh tests/e2e/disks/zfs-*.sh))

# The guest is built first, so that the target fails if there is none.
.PHONY: check-disks-built
check-disks-built: all $(BUILD)/tests/tool-pause $(BUILD)/tests/tool-writer
	@GUEST_DISKS=yes tests/tools/kernel-build.sh build-deps/kernel $(BUILD)
	@BUILD=$(BUILD) JOBS=$(or $(JOBS),$(shell nproc)) \
	  TIMEOUT=$(or $(TIMEOUT),1800) tests/run.sh $(DISKS)
