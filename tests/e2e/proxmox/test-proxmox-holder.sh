#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A guest of Proxmox VE holds its disks from its start, and the destination of a
# live migration from its first write.  Nothing that the other host does fences
# the guest or destroys its disk.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster
disk=vm-100-disk-0

is_held_by ()
{
  has_status alpha $disk ".holder.host == \"$1\"" ||
    fail "the holder is not $1: $(on_machine alpha duetctl list)"
}

does beta alloc_image shop conf 100 raw $disk 16384
does beta volume_snapshot conf shop $disk empty
belongs 100 alpha
does alpha activate_volume shop conf $disk
is_held_by alpha
start_guest alpha $disk

# The other host reads the disk, as for a backup or a clone.
use beta $disk 'read -P 0 0 1M'
does beta volume_snapshot conf shop $disk second
does beta deactivate_volume shop conf $disk
is_held_by alpha
for host in alpha beta; do
  refuses 'in use' $host free_image shop conf $disk
  refuses 'in use' $host rename_volume conf shop $disk 101 undef
  refuses 'in use' $host volume_snapshot_rollback conf shop $disk empty
done
guest_does alpha $disk 'write -P 1 0 1M'

# The guest's configuration is moved by mistake.
belongs 100 beta
refuses 'alpha has used.*still running' beta activate_volume shop conf $disk
does beta deactivate_volume shop conf $disk
belongs 100 alpha
guest_does alpha $disk 'write -P 1 0 1M'

# A live migration.  The source is activated again meanwhile.
on_machine beta env PVE_MIGRATED_FROM=alpha \
  call-plugin activate_volume shop conf $disk > /dev/null
start_guest beta $disk
does alpha activate_volume shop conf $disk
guest_does alpha $disk 'write -P 2 0 1M'
is_held_by alpha
guest_does beta $disk 'read -P 2 0 1M'
guest_does beta $disk 'write -P 3 0 1M'
is_held_by beta
stop_guest alpha $disk
does alpha deactivate_volume shop conf $disk

# The disk's name need not contain the id of the guest that migrates.
on_machine alpha env PVE_MIGRATED_FROM=beta \
  call-plugin activate_volume shop conf $disk > /dev/null
is_held_by beta

# Without a quorum, the list of guests may be outdated.
rm "$pve/local"
does alpha activate_volume shop conf $disk
is_held_by beta
ln -s nodes/alpha "$pve/local"

guest_does beta $disk 'write -P 4 0 1M'
stop_guest beta $disk
does beta deactivate_volume shop conf $disk
has_status alpha $disk '.holder == null' || fail 'the disk was not released'

# Enlarging a linked clone writes to it.
does alpha create_base shop conf $disk
does alpha clone_image conf shop base-100-disk-0 102 undef
start_guest alpha vm-102-disk-0.base-100-disk-0
refuses 'in use on alpha' beta \
  volume_resize conf shop base-100-disk-0/vm-102-disk-0 33554432 0
