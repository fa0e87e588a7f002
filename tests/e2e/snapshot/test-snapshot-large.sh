#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume of 4 TiB has little data and many snapshots.  Listing the changes, a
# rollback and a discard of the whole volume handle only the data: they finish,
# they save no holes, and both nodes stay in sync.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

SIZE=4T
last=$((4 * 1024 * 1024 - 2))
truncate -s "$SIZE" "$dir/probe" 2> /dev/null || skip 'no large files here'

stayed_in_sync ()
{
  { is_insync a && is_insync b &&
      [ "$(node_status a .generation)" = "$generation" ]; } ||
    fail "after $1: $(node_status a .reason); $(node_status b .reason)"
}

# The kernel sends all requests of blkdiscard at once.
discard_all ()
{
  nbdsh "$volume" '
most, size = (1 << 32) - 512, h.get_size()
sent = [h.aio_trim(min(most, size - at), at) for at in range(0, size, most)]
while h.aio_in_flight():
    h.poll(-1)
for cookie in sent:
    h.aio_command_completed(cookie)'
}

start_nodes
choose_primary a
volume=$(node_uri a)
fill "$volume" a 0 2
fill "$volume" a "$last" 2
generation=$(node_status a .generation)
each=$(short_or_long 2 50)
create_many a early 1 "$each"
fill "$volume" b 1 2
create_many a middle 1 $((2 * each))
fill "$volume" c $((last + 1)) 1
create_many a late 1 "$each"
for name in a b; do
  has_changes "$name" early1 "1+2 $((last + 1))+1"
  has_changes "$name" "middle1 middle$((2 * each))" ''
done

snapshot a rollback early1 --from="$volume"
contains "$volume" 0 aa.
contains "$volume" "$last" aa
stayed_in_sync 'the rollback'

snapshot a create used
discard_all
stayed_in_sync 'the discard'
contains "$volume" 0 ...
contains "$volume" "$last" ..
for name in a b; do
  has_changes "$name" used "0+2 $last+2"
  snapshot_contains "$name" used 0 aa.
  snapshot_contains "$name" middle2 0 abb
  snapshot_contains "$name" "late$each" "$last" ac
  # The snapshots have saved 9 MiB of data.
  used=$(du -sm "$dir/$name.img.snapshots" | cut -f 1)
  [ "$used" -le 20 ] || fail "the snapshots of $name use $used MiB"
done

snapshot a rollback "late$each" --from="$volume"
contains "$volume" 0 abb
contains "$volume" "$last" ac
stayed_in_sync 'the rollback of the discard'

# If a node has missed the discard, its resync skips the holes of both copies.
kill_node b
wait_for 10 'ctl a promote --force' || fail "$(cat "$dir/says")"
discard_all
start_node b
wait_insync 60
snapshot b create empty
snapshot_contains b empty "$last" ..
snapshot_contains b "late$each" "$last" ac
