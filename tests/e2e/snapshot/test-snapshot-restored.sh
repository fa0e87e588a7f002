#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node is restored from a backup that has a deleted snapshot.  The snapshot
# does not return, even if its name is in use again.  But if the operator keeps
# the restored copy, its snapshots stay.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

SIZE=4M

# is_confirmed NODE: the index has no deletion that the peer may have missed.
is_confirmed ()
{
  wait_for 20 "! remembers $1" || fail "the deletions of $1 are not confirmed"
}

restore_b ()
{
  kill_node b
  rm -r "$dir"/b.img*
  cp -a "$dir"/backup/* "$dir"
}

start_nodes
choose_primary a
fill "$(node_uri a)" a 0 1
for name in monday tuesday wednesday; do
  snapshot a create "$name"
done
stop_node b
mkdir "$dir/backup"
cp -a "$dir"/b.img* "$dir/backup"
wait_for 20 'ctl a promote --force' || fail "$(cat "$dir/says")"
fill "$(node_uri a)" b 0 1
start_node b
wait_insync

snapshot b delete monday
snapshot a release tuesday
snapshot a delete wednesday
snapshot a create wednesday
is_confirmed a
restore_b
stop_node a
start_node a
start_node b
wait_insync
has_snapshots b 'tuesday released' 'wednesday kept'
wait_two_copies
snapshot_contains b wednesday 0 b

restore_b
wait_for 20 'ctl a promote --force' || fail "$(cat "$dir/says")"
fill "$(node_uri a)" c 0 1
stop_node a
start_node b
wait_for 20 'ctl b promote --force' || fail "$(cat "$dir/says")"
fill "$(node_uri b)" d 0 1
start_node a
wait_state a diverged
wait_for 20 'ctl a discard --yes' || fail "$(cat "$dir/says")"
wait_insync
wait_for 30 'snapshots_of a | grep -x "monday kept"' ||
  fail "a has: $(snapshots_of a)"
has_snapshots b 'monday kept' 'tuesday kept' 'wednesday kept'
snapshot_contains a monday 0 a
