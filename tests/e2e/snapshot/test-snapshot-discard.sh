#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume with a snapshot is discarded.  Node a is on XFS and shares the blocks
# with the snapshot, while node b copies them to a slow disk.  A trim leaves the
# same data on both nodes, and zeroing leaves none.  The snapshot stays whole,
# also after a power cut.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command mkfs.xfs xfs_io qemu-io
SIZE=96M
mount_disk b 80M
mkdir "$dir/a"
truncate -s 300M "$dir/xfs"
mkfs.xfs -q -m reflink=1 "$dir/xfs"
mount -o loop "$dir/xfs" "$dir/a" 2> /dev/null || skip 'cannot mount XFS'
at_exit "umount -l '$dir/a'"

# Prints how many MiB the process of node a has written to files and sockets.
written ()
{
  awk '$1 == "wchar:" { print int ($2 / 1048576) }' "/proc/${pid[a]}/io"
}

start_node a file="$dir/a/img" dead=30s
add_preload slow-sync SLOW_SYNC_FILE="$dir/delay"
start_node b file="$dir/b/img" dead=30s
wait_insync
choose_primary a
start_proxy
fill "$proxy_uri" a 0 32
snapshot a create monday
before=$(written)

# The time of a trim is over after two steps, which have 2 and 4 MiB.
echo 700 > "$dir/delay"
nbdsh "$proxy_uri" 'h.trim(32 << 20, 0)'
rm "$dir/delay"
contains "$proxy_uri" 0 ..
contains "$proxy_uri" 16 "$(repeat 16 a)"
cmp "$dir/a/img" "$dir/b/img"

# The first request allows holes, like a trim.
nbdsh "$proxy_uri" '
h.zero(24 << 20, 0)
h.zero(8 << 20, 24 << 20, nbd.CMD_FLAG_NO_HOLE)'
contains "$proxy_uri" 0 "$(repeat 32 .)"
cmp "$dir/a/img" "$dir/b/img"
[ $(($(written) - before)) -le 8 ] ||
  fail "a has written $(($(written) - before)) MiB instead of sharing blocks"
snapshot_contains b monday 0 "$(repeat 32 a)"

# QEMU divides its zeroing, so one request has a limited amount to copy.
lengths=$(qemu-io -f raw --trace nbd_send_request -c 'write -z -u 0 96M' \
            "$proxy_uri" 2>&1 |
          sed -En 's/.*\.len = ([0-9]+),.*write zeroes.*/\1/p' | sort -u)
[ "$lengths" = $((32 << 20)) ] || fail "QEMU's zero requests have: $lengths"

# Without its peer, node a cannot fetch the snapshot again.
kill_node b
xfs_io -x -c shutdown "$dir/a"
kill_node a
unmount_image "$dir/xfs" "$dir/a"
mount -o loop "$dir/xfs" "$dir/a"
start_node a file="$dir/a/img"
snapshot_contains a monday 0 "$(repeat 32 a)"
cmp "$dir/a/img" "$dir/b/img"

# A wrong block is shared without a read, and keeps its checksum.
start_node b file="$dir/b/img"
wait_insync
fill "$proxy_uri" c 0 4
snapshot a create tuesday
change_byte "$dir/a/img" $((1 << 20))
nbdsh "$proxy_uri" 'h.zero(4 << 20, 0)'
! nbdsh "$(node_uri a)/snapshot/tuesday" 'h.pread(4096, 1 << 20)' \
  2> /dev/null || fail 'wrong data is served'
wait_grep 'the snapshot "tuesday" was fetched' "$dir/a.log" ||
  fail 'the snapshot is not repaired'
snapshot_contains a tuesday 0 cccc
