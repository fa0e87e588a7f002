#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl backup --since refuses a base if any file of its chain was modified
# after that backup had finished.  The message says what to do.  A base that was
# only read is accepted.  So is a file from the first releases, which does not
# record writes.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd qemu-io nbdcopy
SIZE=16M

backup ()
{
  "$DUETCTL" backup --from="$(node_uri a)" --from="$(node_uri b)" "$@" \
    > "$dir/says" 2>&1
}

# refused FILE: a backup since day1 must be refused, because FILE was modified.
refused ()
{
  ! backup --since=day1 day2 "$dir/day2.qcow2" ||
    fail "the modified $1 was accepted"
  grep -q "$1.qcow2 was written to after it was finished" "$dir/says" ||
    fail "$(cat "$dir/says")"
  grep -q 'Make a full backup, without --since' "$dir/says" ||
    fail "$(cat "$dir/says")"
  [ ! -e "$dir/day2.qcow2.part" ] || fail 'a .part file remains'
}

start_node a
start_node b
for i in 0 1 2; do
  nbdsh "$(node_uri a)" "h.pwrite(os.urandom(200000), $i * 100000)"
  wait_insync
  ctl a snapshot create "day$i" || fail "$(cat "$dir/says")"
done
backup day0 "$dir/day0.qcow2" || fail "$(cat "$dir/says")"
backup --since=day0 day1 "$dir/day1.qcow2" || fail "$(cat "$dir/says")"
mkdir "$dir/whole"
cp "$dir"/day?.qcow2 "$dir/whole"

# A program, such as a virtual machine, writes one sector and exits or crashes.
for file in day0 day1; do
  qemu-io -f qcow2 -c 'write -P 1 5M 512' "$dir/$file.qcow2" > /dev/null
  refused "$file"
  cp "$dir/whole/$file.qcow2" "$dir"
  (ulimit -c 0; qemu-io -f qcow2 -c "write -P 1 5M 512" -c abort \
    "$dir/$file.qcow2") > /dev/null 2>&1 || true
  refused "$file"
  cp "$dir/whole/$file.qcow2" "$dir"
done
mv "$dir/day0.qcow2" "$dir/elsewhere"
! backup --since=day1 day2 "$dir/day2.qcow2" ||
  fail 'a chain with a missing file was accepted'
grep -q 'keep all files of a chain' "$dir/says" || fail "$(cat "$dir/says")"
backup day2 "$dir/day0.qcow2" || fail "$(cat "$dir/says")"
! backup --since=day1 day2 "$dir/day2.qcow2" ||
  fail 'a chain with a replaced file was accepted'
grep -q 'day0.qcow2 was replaced' "$dir/says" || fail "$(cat "$dir/says")"
mv "$dir/elsewhere" "$dir/day0.qcow2"

# Recreate the bitmap as the first releases did: disabled.
name=$(qemu-img info --output=json "$dir/day0.qcow2" |
       jq -r '."format-specific".data.bitmaps[0].name')
qemu-img bitmap --remove --add --disable -g 64M "$dir/day0.qcow2" "$name"
qemu-io -f qcow2 -c 'read 0 1M' "$dir/day1.qcow2" > /dev/null
qemu-img rebase -u -f qcow2 -F qcow2 -b day0.qcow2 "$dir/day1.qcow2"
backup --since=day1 day2 "$dir/day2.qcow2" || fail "$(cat "$dir/says")"
nbdcopy "$(node_uri a)/snapshot/day2" "$dir/day2.raw"
qemu-img compare "$dir/day2.qcow2" "$dir/day2.raw" > /dev/null ||
  fail 'the backup of day2 differs'

# A rebase writes to the file but preserves the content.  The user confirms this
# by clearing the bitmap.
qemu-img rebase -f qcow2 -b '' "$dir/day1.qcow2"
rm "$dir/day2.qcow2"
refused day1
name=$(qemu-img info --output=json "$dir/day1.qcow2" |
       jq -r '."format-specific".data.bitmaps[0].name')
qemu-img bitmap --clear "$dir/day1.qcow2" "$name"
backup --since=day1 day2 "$dir/day2.qcow2" || fail "$(cat "$dir/says")"
qemu-img compare "$dir/day2.qcow2" "$dir/day2.raw" > /dev/null ||
  fail 'the backup of day2 differs when its base was rebased'
