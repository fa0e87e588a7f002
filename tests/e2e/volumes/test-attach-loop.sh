#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# attach --loop makes loop devices of a volume and its snapshots.  detach
# removes them unless they are mounted.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command nbdfuse mkfs.ext4 losetup
[ -e /dev/fuse ] && losetup --find > /dev/null 2>&1 || skip 'no loop device'

# ctl ARGUMENT...: runs duetctl on alpha, and prints its output.
ctl ()
{
  duetctl_at alpha "$@" || fail "$*: $(cat "$dir/says")"
  cat "$dir/says"
}

# mapped NAME...: exactly these are mapped on alpha.
mapped ()
{
  local found
  found=$(on_machine alpha ls /run/duet-files | xargs)
  [ "$found" = "$*" ] || fail "mapped: $found"
}

start_hosts
ctl create disk 32M --peer-via=ssh
device=$(ctl attach --loop disk)
[ "$(ctl attach --loop disk)" = "$device" ] ||
  fail 'the volume has a second device'
on_machine alpha mkfs.ext4 -q "$device"
ctl detach --loop disk
ctl detach --loop disk
mapped

ctl snapshot create idle disk
ctl snapshot create used.1 disk
ctl attach --loop disk idle
device=$(ctl attach --loop disk used.1)
[ "$(on_machine alpha blockdev --getro "$device")" = 1 ] ||
  fail 'the device of a snapshot is writable'
on_machine alpha mount -o ro,noload "$device" /mnt
ctl detach --snapshots disk
mapped disk@used.1
refused_at 1 "disk@used.1 is in use as $device" \
  alpha detach --loop disk used.1
on_machine alpha ls /mnt/lost+found
on_machine alpha umount /mnt
ctl detach --loop disk used.1

# detach --all also releases the volume, and stops the proxy.
ctl attach --loop disk idle
ctl attach --loop disk
ctl take disk
ctl detach --all disk
mapped
[ "$(ctl status disk --json | jq .holder)" = null ] || fail 'disk is held'
! on_machine alpha systemctl is-active duetproxy@disk || fail 'the proxy runs'
on_machine alpha systemctl stop duetproxy@disk.socket
ctl attach --proxy disk
on_machine alpha systemctl is-active duetproxy@disk || fail 'no proxy runs'

# attach starts its units too.  The hosts have no NBD driver.
on_machine alpha systemctl stop duetproxy@disk.socket
refused_at 1 'disk is not attached: ' alpha attach disk
on_machine alpha systemctl is-active duetproxy@disk || fail 'no proxy runs'

refused_at 1 'disk@missing: nbdfuse' alpha attach --loop disk missing
refused_at 2 'not the name' alpha attach --loop disk 'two words'
mapped
