#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A write over a bad sector damages 64 KiB of a snapshot, on that node only.
# The node fetches the range from its peer.  While it cannot, a backup and a
# rollback read it from the other node.  A new node gets the rest of the
# snapshot.  With one node, a rollback makes the range fail.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/writer-functions.sh

CACHE= # the preloaded library cannot fail a read of io_uring
SIZE=8M
range='[[1048576,65536]]'

# spoil NODE BLOCK
spoil ()
{
  mkdir -p "$dir/$1.img.bad"
  touch "$dir/$1.img.bad/$2"
}

# damage NODE: takes the snapshot "old", and overwrites a bad sector of NODE.  A
# folder in the place of the new file prevents the repair.
damage ()
{
  fill "$(node_uri a)" a 0 4
  snapshot a create old
  mkdir "$dir/$1.img.snapshots/$(snapshots_of "$1" .id).new"
  spoil "$1" 257
  fill "$(node_uri a)" b 0 4
}

# are_repaired: both nodes have each snapshot whole.
are_repaired ()
{
  local node
  for node in a b; do
    wait_for 20 "[ \$(node_status $node .snapshots.damaged) = 0 ]" ||
      fail "$node: $(snapshots_of $node .)"
    snapshot_contains $node first 0 cccc
    snapshot_contains $node second 0 ddcc
  done
}

# has_damage NODE JSON
has_damage ()
{
  wait_for 20 "[ \"\$(snapshots_of $1 '.damaged | @text')\" = '$2' ]" ||
    fail "$1: $(snapshots_of "$1" .)"
}

start_fragile_node a
start_fragile_node b
wait_insync

echo 'each node loses other ranges, in an older snapshot and in the newest'
fill "$(node_uri a)" c 0 4
snapshot a create first
spoil a 1
fill "$(node_uri a)" d 0 2
snapshot a create second
spoil a 513
spoil b 769
fill "$(node_uri a)" e 0 4
for node in a b; do
  wait_grep 'the snapshot "second" was fetched' "$dir/$node.log" ||
    fail "$node has not repaired its snapshot"
done
are_repaired
stop_node a
stop_node b
start_fragile_node a
start_fragile_node b
wait_insync
are_repaired
snapshot a delete first
snapshot a delete second

echo 'the repair is not possible'
damage a
has_damage a "$range"
has_damage b '[]'
wait_for 20 "[ \$(node_status a .snapshots.damaged) = 1 ]"
ctl a snapshot list
grep -q 'damaged on this node: 64 KiB at offset 1048576' "$dir/says" ||
  fail "$(cat "$dir/says")"
snapshot_contains a old 2 aa
nodes=(--from="$(node_uri a)" --from="$(node_uri b)")
ctl a backup old "$dir/old.qcow2" "${nodes[@]}" || fail "$(cat "$dir/says")"
qemu-io -r -c 'read -P 97 0 4M' "$dir/old.qcow2"
snapshot a rollback old --no-undo "${nodes[@]}"
contains "$(node_uri a)" 0 aaaa

echo 'b gets a new disk'
stop_node b
ctl a promote --force || fail "$(cat "$dir/says")"
rm -r "$dir"/b.img*
start_fragile_node b
wait_insync
wait_two_copies
has_damage b "$range"
snapshot_contains b old 2 aa
stop_node a
stop_node b

echo 'a volume with one node'
rm -r "$dir"/a.img*
start_fragile_node a peer=none
damage a
snapshot a rollback old --from="$(node_uri a)"
grep -q 'is damaged: 64 KiB at offset 1048576' "$dir/says" ||
  fail "$(cat "$dir/says")"
contains "$(node_uri a)" 2 aa
nbdsh "$(node_uri a)" 'assert h.pread(65536, 1114112) == b"a" * 65536'
! nbdsh "$(node_uri a)" 'h.pread(512, 1048576)' || fail 'wrong data is served'
fill "$(node_uri a)" d 1 1
contains "$(node_uri a)" 0 adaa
