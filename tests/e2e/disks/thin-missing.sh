#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host boots without its thin pool, and uses the other host's copy.  Its node
# starts when the disk is back.  An upgrade gives the host of an older release
# the same files as a new setup, also while the pool is missing.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/missing-pool-functions.sh

print_files='cat /etc/fstab /etc/systemd/system/duet@.service.d/*'
print_files+=' && ls /etc/systemd/system/var-lib-duet.mount.wants'

set_up 'vgcreate pve /dev/vdb; lvcreate -L 256M -T pve/data'
in_guest "$print_files"
after_setup=$said
in_guest 'systemctl stop var-lib-duet.mount && vgchange -an pve'
become_older_release
upgrade_without_pool
in_guest "$print_files"
[ "$said" = "$after_setup" ] || fail "$said"
shut_down

boot
works_without_pool
plug_in_pool
works_with_pool
shut_down

boot with_pool
works_with_pool
cut_power
