#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On both nodes, the metadata shares its blocks with a reflink copy, and the
# disk is full.  Writes fail with ENOSPC, and reads work.  When there is room
# again, the volume has two copies without a command.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

require_root
require_command mkfs.xfs
at_exit 'umount -l "$dir/a" "$dir/b" 2> /dev/null'
for name in a b; do
  mkdir "$dir/$name"
  truncate -s 300M "$dir/$name.xfs"
  mkfs.xfs -q -m reflink=1 "$dir/$name.xfs"
  mount -o loop "$dir/$name.xfs" "$dir/$name" 2> /dev/null || skip 'no XFS here'
  fallocate -l 180M "$dir/$name/ballast"
  start_on_small_disk "$name"
done
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 4096, 0)'
wait_insync

# share_and_fill NAME: the node is suspended meanwhile, so that it cannot get
# new blocks for its metadata before the disk is full.
share_and_fill ()
{
  kill_node "$1" STOP
  cp --reflink=always "$dir/$1/img.duet" "$dir/$1/copy"
  fill_disk "$1"
  dd if=/dev/zero of="$dir/$1/junk" bs=4k oflag=append conv=notrunc \
    2> /dev/null || true
  kill -CONT "${pid[$1]}"
}

for name in a b; do
  share_and_fill "$name"
  wait_insync
done
nbdsh "$proxy_uri" '
import errno
try:
    for i in range(1, 16):
        h.pwrite(b"y" * (4 << 20), i << 22)
    sys.exit("the writes fit on a full disk")
except nbd.Error as e:
    assert e.errnum == errno.ENOSPC, e
assert h.pread(4096, 0) == b"x" * 4096' &
client=$!
tracked+=("$client")
wait_for 30 "! is_alive $client" || fail 'the client hangs'
wait "$client" || fail 'the client has failed'

rm "$dir"/[ab]/{junk,ballast}
wait_insync 60
nbdsh "$proxy_uri" 'h.pwrite(b"z" * (4 << 20), 4 << 20)'
wait_insync
cmp "$dir/a/img" "$dir/b/img"
