#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The name of a snapshot or backup may be a timestamp with a colon, even as a
# relative file name.  The backup files still work after they were moved.  A
# volume whose size is no multiple of 512 can be restored in place from them.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd nbdcopy nbdinfo nbdkit
SIZE=9000001
first=2026-12-24T02:30 second=2026-12-25T02:30
top=$PWD disk=$proxy_uri

backup ()
{
  "$DUETCTL" backup --from="$(node_uri a)" --from="$(node_uri b)" "$@" \
    > "$dir/says" 2>&1
}

# The restore command from duetctl(1).
restore ()
{
  nbdcopy -- [ nbdkit --filter=truncate nbd \
    truncate="$(nbdinfo --size "$disk")" command=qemu-nbd \
    arg=--read-only arg=--format=qcow2 arg="./$second.qcow2" ] "$disk"
}

start_node a
start_node b
start_proxy
nbdsh "$proxy_uri" 'h.pwrite(os.urandom(5000000), 4000001)'
wait_insync
ctl a snapshot create "$first" || fail "$(cat "$dir/says")"
nbdsh "$proxy_uri" 'h.pwrite(os.urandom(100000), 8900001)'
ctl a snapshot create "$second" || fail "$(cat "$dir/says")"
nbdcopy "$(node_uri a)/snapshot/$second" "$dir/second.raw"
ctl a snapshot changes "$first" "$second" || fail "$(cat "$dir/says")"

mkdir "$dir/made"
cd "$dir/made" || exit
backup "$first" "$first.qcow2" || fail "$(cat "$dir/says")"
backup --since="$first" "$second" "$second.qcow2" || fail "$(cat "$dir/says")"
mv "$dir/made" "$dir/mo:ved"
cd "$dir/mo:ved" || exit
qemu-img info --backing-chain "./$second.qcow2" > "$dir/info"
qemu-img convert -O raw "./$second.qcow2" "$dir/restored.raw"
cmp -n "$SIZE" "$dir/restored.raw" "$dir/second.raw" ||
  fail 'the restored image differs'

nbdsh "$proxy_uri" 'h.pwrite(b"x" * 9000001, 0)'
restore
nbdcopy "$disk" "$dir/now.raw"
cmp "$dir/now.raw" "$dir/second.raw" || fail 'the restored volume differs'

# If the volume has grown since the backup, the restore zeroes the added part.
ctl a resize 9M || fail "$(cat "$dir/says")"
wait_for 10 "[ \"\$(nbdinfo --size '$disk')\" = 9437184 ]"
nbdsh "$disk" 'h.pwrite(b"x" * 9437184, 0)'
qemu-img convert -n -O raw "./$second.qcow2" "$disk"
nbdcopy "$disk" "$dir/now.raw"
cmp -n "$SIZE" "$dir/now.raw" "$dir/second.raw" ||
  fail 'the volume differs after a restore by qemu-img'
restore
nbdcopy "$disk" "$dir/now.raw"
truncate -s 9M "$dir/second.raw"
cmp "$dir/now.raw" "$dir/second.raw" || fail 'the added part is not zeroed'

# After a rebase, the incremental file no longer needs the older file.
qemu-img rebase -f qcow2 -b '' "./$second.qcow2"
rm "$first.qcow2"
qemu-img convert -O raw "./$second.qcow2" "$dir/restored.raw"
cmp -n "$SIZE" "$dir/restored.raw" "$dir/second.raw" ||
  fail 'the rebased image differs'
cd "$top" || exit
ctl a snapshot delete "$first" || fail "$(cat "$dir/says")"
