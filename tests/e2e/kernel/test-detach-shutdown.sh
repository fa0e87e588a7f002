#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# At shutdown, duet-detach ends programs that have the device open, and unmounts
# a file system on a loop device on top of it.  At other times it does neither.
# A loop device takes the place of the NBD device.  The volume's symlink is
# outdated, and must not be used.
. "$(dirname "$0")/../lib/functions.sh"
require_root
PATH=$PATH:/usr/sbin

truncate -s 17M "$dir/disk"
mke2fs -q -t ext4 -E offset=1048576 "$dir/disk" 16M
device=$(losetup -f --show "$dir/disk") || skip 'no loop device here'
at_exit 'umount "$dir/fs" 2> /dev/null; losetup -d ${upper:-} "$device"'
upper=$(losetup -f --show -o 1048576 "$device")
mkdir -p "$dir"/{fs,bin,dev/duet}
mount "$upper" "$dir/fs"
echo written > "$dir/fs/file"
sleep 1000 3< "$device" &
program=$!
tracked+=("$program")

# The script gets its own /dev and /sys/block, and stubs for two commands.
cp -a /dev/null "$device" "$upper" "$dir/dev/"
cp -a "$device" "$dir/dev/nbd1"
ln -s /dev/null "$dir/dev/duet/disk"
mkdir -p "$dir"/block/nbd{0,1}
echo duet/disk2 > "$dir/block/nbd0/backend"
echo duet/disk > "$dir/block/nbd1/backend"
ln -s "$(realpath "/sys/block/${device#/dev/}")" \
  "$(realpath "/sys/block/${upper#/dev/}")" "$dir/block"
echo 'echo "$SYSTEM"' > "$dir/bin/systemctl"
echo 'echo "duetctl $*"' > "$dir/bin/duetctl"
chmod +x "$dir"/bin/*

# stop_unit STATE: STATE is the answer of "systemctl is-system-running".  umount
# runs in the test's own mount namespace, too.
stop_unit ()
{
  SYSTEM=$1 PATH=$dir/bin:$PATH unshare -m sh -c '
    mount -t tmpfs dev /dev && cp -a "$0/dev/." /dev &&
      mount --bind "$0/block" /sys/block &&
      replicator/packaging/systemd/duet-detach.sh --volume disk 1' "$dir" \
    > "$dir/out" 2>&1
}
cat > "$dir/bin/umount" << END
#!/bin/sh
nsenter -t $$ -m $(command -v umount) "\$@"
exec $(command -v umount) "\$@"
END
chmod +x "$dir/bin/umount"

! stop_unit running || fail "$(cat "$dir/out")"
grep -q "stays, because it is in use: unmount $dir/fs" "$dir/out" ||
  fail "$(cat "$dir/out")"
is_alive "$program" || fail 'the program was ended without a shutdown'

stop_unit stopping || fail "$(cat "$dir/out")"
grep -qx 'duetctl detach --force disk' "$dir/out" || fail "$(cat "$dir/out")"
! is_alive "$program" || fail 'the program still has the device open'
! mountpoint -q "$dir/fs" || fail 'the file system is still mounted'
grep -qa written "$dir/disk" || fail 'the file is not on the disk'
