#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Snapshots of older releases open whole: kept and released ones, those from
# before a resize, and those whose neighbour's deletion was not finished.  An
# older and a new node create snapshots together in both roles, but do not send
# each other the missing ones.  After the upgrade, those get their second copy.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/release-functions.sh

LOCAL= # 06d5ebd has no local socket

SIZE=8M

# take_over NODE: the peer is down.
take_over ()
{
  wait_for 20 "ctl $1 promote --force || [ \$(node_state $1) = solo ]" ||
    fail "$(cat "$dir/says")"
  wait_state "$1" solo
}

# has_size NODE NAME MIB
has_size ()
{
  nbdsh "$(node_uri "$1")/snapshot/$2" "assert h.get_size() == $3 << 20"
}

# The snapshots that the older release has created on both nodes.
are_whole ()
{
  snapshot_contains "$1" small 0 aaaa....
  has_size "$1" small 8
  snapshot_contains "$1" large 0 abca....d...
  has_size "$1" large 12
  has_changes "$1" 'small released' 1+1
  has_changes "$1" 'released large' '2+1 8+4' # growth counts as a change
}

count_files ()
{
  find "$dir/$1.img.snapshots" -name '*.old' | wc -l
}

# Leaves both nodes stopped.  Node a has begun to delete a snapshot, and has one
# that b has missed.
use_older_release ()
{
  local volume
  volume=$(node_uri a)
  rm -rf "$dir"/{a,b}.img* "$dir/delay"
  with_preload slow-sync SLOW_SYNC_FILE="$dir/delay" start_older_node a
  start_older_node b
  wait_insync
  choose_primary a
  fill "$volume" a 0 4
  snapshot a create small
  fill "$volume" b 1 1
  snapshot a create released
  fill "$volume" c 2 1
  ctl a resize 12M || fail "$(cat "$dir/says")"
  wait_insync
  fill "$volume" d 8 1
  snapshot a create large
  snapshot a release released
  fill "$volume" e 0 1
  snapshot a create deleted
  fill "$volume" f 0 4
  kill_node b
  take_over a
  snapshot a create missed
  fill "$volume" g 3 1
  start_older_node b
  wait_insync
  # The slow disk keeps the node from merging the deleted snapshot's file.
  echo 700 > "$dir/delay"
  snapshot a delete deleted
  kill_nodes
  [ "$(count_files a)" = 5 ] || fail 'the deletion has finished too early'
}

# create_together NODE NAME LETTER: NODE is the primary, and writes afterwards.
create_together ()
{
  wait_primary
  [ "$first" = "$1" ] || ctl "$first" switchover || fail "$(cat "$dir/says")"
  wait_state "$1" primary
  wait_insync
  snapshot "$(peer_of "$1")" create "$2"
  fill "$(node_uri "$1")" "$3" 5 1
}

for release in 06d5ebd $(short_or_long "" 226ef77); do
  build_older "$release" build/{nbdkit-duet-plugin.so,duetctl}
  DUETCTL=$older/duetctl use_older_release

  start_node a
  start_older_node b
  wait_insync
  are_whole a
  create_together a new-primary h
  create_together b old-primary i
  snapshot b create brief
  snapshot a delete brief

  # The older node has a snapshot that the new one has missed.
  kill_node a
  take_over b
  snapshot b create alone
  fill "$(node_uri b)" j 6 1
  start_node a
  wait_insync
  both=('small kept' 'released released' 'large kept')
  together=('new-primary kept' 'old-primary kept')
  has_snapshots a "${both[@]}" 'missed kept' "${together[@]}"
  has_snapshots b "${both[@]}" "${together[@]}" 'alone kept'
  wait_for 10 '[ "$(node_status a .snapshots.one_copy)" = 2 ]' ||
    fail "$(node_status a .snapshots)"
  ! grep -h 'invalid' "$dir"/{a,b}.log || fail 'a node has refused a frame'

  stop_node b
  start_node b
  wait_two_copies
  for name in a b; do
    has_snapshots "$name" "${both[@]}" 'missed kept' "${together[@]}" \
      'alone kept'
    are_whole "$name"
    snapshot_contains "$name" missed 0 ffff....d...
    snapshot_contains "$name" new-primary 0 fffg....d...
    snapshot_contains "$name" old-primary 0 fffg.h..d...
    snapshot_contains "$name" alone 0 fffg.i..d...
    has_changes "$name" 'large missed' 0+4
  done
  stop_node a
  stop_node b
  identical
done
