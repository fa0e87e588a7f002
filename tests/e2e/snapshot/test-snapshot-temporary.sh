#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The snapshots of a move or of a mirror's round take no room that a guest
# needs, also behind a user's snapshot, and also while they are being read.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/writer-functions.sh

SIZE=16M
round=mirror.offsite.2026-03-01T12:00:05Z

# leave_free NODE MIB: other data takes the rest of its disk, but not the room
# that the node frees meanwhile.
leave_free ()
{
  fallocate -l "$(($(free_kib "$1") - ($2 << 10)))K" "$dir/$1/junk"
}

both_have ()
{
  has_snapshots a "$@"
  has_snapshots b "$@"
}

for name in a b; do
  mount_disk "$name" 80M
done
start_node a file="$dir/a/img" when-full=keep-snapshots
start_node b file="$dir/b/img"
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" a 0 8
wait_insync

echo 'Another volume needs the room, and the list of changes stays'
snapshot a create $round
fill "$proxy_uri" b 0 6
leave_free b 2
both_have "$round released"
wait_for 30 '(($(free_kib b) > 6 << 10))' || fail "$(free_kib b) KiB are free"
empty_disk b
snapshot a delete $round

echo 'The guest overwrites what an older snapshot has saved already'
snapshot a create monday
fill "$proxy_uri" c 0 8
snapshot a create move.round-7-0
snapshot a create $round
wait_primary
leave_free a 2
leave_free b 2
nbdsh "$(node_uri "$first")/snapshot/$round" "
guest = nbd.NBD()
guest.connect_uri('$proxy_uri')
guest.pwrite(b'd' * (8 << 20), 0)
try:
    sys.exit(f'the deleted snapshot has {set(h.pread(1 << 20, 0))}')
except nbd.Error:
    pass"
both_have 'monday kept'

echo 'The guest needs new space'
for name in a b; do
  empty_disk "$name"
done
snapshot a create $round
fill "$proxy_uri" e 0 8
leave_free a 5
leave_free b 5
nbdsh "$proxy_uri" "h.pwrite(b'f' * (8 << 20), 8 << 20)"
both_have 'monday kept'
for name in a b; do
  is_insync "$name" || fail "the copy of $name has failed"
  snapshot_contains "$name" monday 0 bbbbbbaa........
done
contains "$proxy_uri" 0 eeeeeeeeffffffff
cmp "$dir/a/img" "$dir/b/img"
