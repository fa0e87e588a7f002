#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The disk of tool-slow-disk stores data, is slow, fails, and hangs so that
# SIGKILL does not end its reader.  It is released when its owner is killed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/slow-disk-functions.sh

read_blocks ()
{
  dd if="$1" of=/dev/null iflag=direct bs=4k count="$2" status=none
}

create_disk one ext4 64M 4
file=$dir/one.disk/file
head -c 4M /dev/urandom > "$dir/data"
dd if="$dir/data" of="$file" bs=2M conv=fsync status=none
dd if="$file" iflag=direct bs=2M status=none | cmp - "$dir/data"
[ "$(disk_count one flushes)" -gt 0 ] || fail 'no flush has arrived'

slow_disk one 10
began=$(now_ms)
read_blocks "$file" 20
[ $(($(now_ms) - began)) -ge 200 ] || fail 'the disk is not slow'

fail_disk one r
! read_blocks "$file" 1 || fail 'the disk does not fail'
repair_disk one
read_blocks "$file" 1

sleep 600 &
owner=$!
tracked+=("$owner")
mkdir "$dir/two.fuse"
device=$("$BUILD/tests/tool-slow-disk" "$dir/two.fuse" "$dir/data" 4 $owner)
sequence=/sys/block/${device#/dev/}/diskseq
attached=$(cat "$sequence")
tell_disk two 'bad 5000'
read_blocks "$device" 1
! read_blocks "$device" 2 || fail 'a bad sector can be read'
dd if=/dev/zero of="$device" oflag=direct bs=4k seek=1 count=1 status=none
read_blocks "$device" 2

hang_disk two
dd if="$device" of=/dev/null iflag=direct count=1 &
reader=$!
wait_for 10 "grep -q '^State:.D' /proc/$reader/status &&
  [ \$(disk_count two waiting) -gt 0 ]"
kill -KILL $reader
! slack=1 wait_for 1 "! is_alive $reader" || fail 'the reader does not hang'
kill -KILL $owner
wait_for 10 "! is_alive $reader"
wait_for 10 "[ \$(cat $sequence) != $attached ]"
