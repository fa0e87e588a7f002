#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# vzdump of a stopped container leaves its devices attached.  The other host can
# still start, roll back, rename and delete the disk, unless it is mounted.  The
# test hosts have loop devices in place of NBD devices.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command nbdfuse mkfs.ext4 losetup
start_cluster
on_machine alpha ln -sf /bin/false /usr/sbin/modprobe
disk=vm-100-disk-0

# leave_device [SNAPSHOT]: alpha makes the same calls as vzdump.
leave_device ()
{
  does alpha activate_volume shop conf $disk "$@"
  does alpha map_volume shop conf $disk "$@"
  device=$(jq -r '.[0]' "$dir/returned")
}

has_no_device ()
{
  [ -z "$(on_machine alpha ls /run/duet-files)" ] ||
    fail "alpha has a device after $1"
}

does alpha alloc_image shop conf 100 raw $disk 16384
belongs 100 alpha

# An outdated symlink is no device of the volume.
on_machine alpha sh -c "mkdir /dev/duet && ln -s ../null /dev/duet/$disk"
does alpha deactivate_volume shop conf $disk

# The kernel names the NBD device of a volume.
on_machine alpha sh -ec "mount -t tmpfs none /sys/block
  mkdir /sys/block/nbd2 /sys/block/nbd3
  echo duet/${disk}0 > /sys/block/nbd2/backend
  echo duet/$disk > /sys/block/nbd3/backend"
found=$(on_machine alpha perl -T -e '$ENV{PATH} = "/usr/bin"; use PVE::Storage;
  print PVE::Storage::Custom::DuetPlugin::nbd_device("'$disk'")')
[ "$found" = /dev/nbd3 ] || fail "the device is '$found'"
on_machine alpha umount /sys/block

leave_device
on_machine alpha mkfs.ext4 -q "$device"
does alpha volume_snapshot conf shop $disk first
belongs 100 beta
does beta activate_volume shop conf $disk
has_no_device 'a start on beta'

leave_device
does beta volume_snapshot_rollback conf shop $disk first
has_no_device 'a rollback'

leave_device first
does beta volume_snapshot_delete conf shop $disk first
has_no_device 'the deletion of the snapshot'

leave_device
does beta rename_volume conf shop $disk 101 undef
disk=vm-101-disk-0

leave_device
on_machine alpha mount "$device" /mnt
refuses 'is in use' beta free_image shop conf $disk
on_machine alpha sh -c 'echo written > /mnt/file && sync /mnt/file'
on_machine alpha umount /mnt
does beta free_image shop conf $disk
no_trace_of $disk
