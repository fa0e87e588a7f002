# SPDX-License-Identifier: BSD-3-Clause
#
# disks.mk: runs the tests on real ZFS and real thin pools of LVM.

DISKS := $(sort $(wildcard tests/e2e/disks/thin-*.sh tests/e2e/disks/zfs-*.sh))

# The guests are built first, so that the target fails if there are none.  The
# second one has systemd and duet's packages.
.PHONY: check-disks-built
check-disks-built: all installed $(BUILD)/tests/tool-pause \
  $(BUILD)/tests/tool-writer
	@GUEST_DISKS=yes tests/tools/kernel-build.sh build-deps/kernel $(BUILD)
	@$(MAKE) deb-built PREBUILT=yes DEB=$(BUILD)/deb-disks \
	  > $(BUILD)/deb-disks.log 2>&1 || { tail $(BUILD)/deb-disks.log; exit 1; }
	@tests/tools/boot-build.sh \
	  "$$(. /etc/os-release && echo "$$VERSION_CODENAME")" $(BUILD)/deb-disks \
	  $(BUILD)/guest-disks-systemd tests/e2e/disks/machine.sh
	@BUILD=$(BUILD) JOBS=$(or $(JOBS),$(shell nproc)) \
	  TIMEOUT=$(or $(TIMEOUT),1800) tests/run.sh $(DISKS)
