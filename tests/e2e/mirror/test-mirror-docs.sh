#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands in docs/mirror.md work as written.  A write at the other site
# reaches the pair, and a guest's configuration travels with its disk.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

require_command qemu-system-x86_64
pve=$hosts_dir/pve
mkdir -p "$pve"/{qemu-server,nodes/beta/qemu-server}
printf '%s\n' 'parent: old' 'scsi0: duet:vm-100-disk-0,size=16M' '[old]' \
  > "$pve/nodes/beta/qemu-server/100.conf"

after_cut ()
{
  :
}

# Runs after the promotion.
after_return ()
{
  io gamma vm1 'read -P 1 0 1M'
  io gamma vm1 'write -P 2 1M 1M'
  [ -z "${pid[beta]:-}" ] || for volume in vm1 vm-100-disk-0; do
    succeeds alpha wait insync $volume --timeout=60
  done
}

blocks_of docs/mirror.md "$dir/blocks"
start_sites
for volume in vm1 vm-100-disk-0; do
  succeeds alpha create $volume 16M --peer-via=ssh
done
io beta vm1 'write -P 1 0 1M'
run_blocks "$dir/blocks"

[ "$(cat "$pve/qemu-server/100.conf")" = \
  'scsi0: /dev/duet/vm-100-disk-0,size=16M' ] ||
  fail "$(cat "$pve/qemu-server/100.conf")"
io beta vm1 'read -P 1 0 1M'
io beta vm1 'read -P 2 1M 1M'
pair_is_clean vm1 vm-100-disk-0
! find "$(root_of gamma)"/var/lib/duet{,-mirror} -mindepth 1 |
  grep -v lost+found ||
  fail 'gamma still has files of the mirror'
