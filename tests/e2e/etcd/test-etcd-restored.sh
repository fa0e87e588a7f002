#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# After a blackout, a restored node starts first and serves its old data.  If no
# client has written there, the returning copy wins.  Otherwise both copies are
# kept until one is discarded.  No snapshot of either copy is lost.  All of this
# holds with both arbiters, and etcd's key names the copy that was kept.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

DURABILITY='write' # with etcd, clients=any needs this
SIZE=8M

# The nodes' addresses exist only in the network of this test.
nbdsh ()
{
  within c1 timeout 600 /usr/bin/python3 -m nbd -u "$1" -c "$2"
}

# counter_at FILE OFFSET: prints a write counter; see docs/dev/disk-format.md.
counter_at ()
{
  od -A n -t u4 -j $((16384 + $2)) -N 4 "$dir/$1"
}

serving_uri ()
{
  node_uri "$(primary)"
}

# black_out OLD NEW: b is restored to a moment when the first MiB had the letter
# OLD, and serves alone.  Only a has the letter NEW, and a snapshot of it.
black_out ()
{
  local taken
  fill "$(serving_uri)" "$1" 0 1
  snapshot a create "before-$1"
  kill_node b STOP
  cp -a "$dir"/b.img* "$dir/backup"
  kill_node b CONT
  taken=$(counter_at backup/b.img.duet 4084)
  fill "$(serving_uri)" "$2" 0 1
  snapshot a create "after-$2"
  snapshot a delete "before-$1"
  wait_for 20 '! remembers a' || fail 'the deletion is not confirmed'
  wait_for 20 "[ \$(counter_at a.img.duet 4088) -gt $taken ]" ||
    fail 'a has not stored the write counter of b'
  kill_node a STOP
  kill_node b STOP
  kill_node a
  kill_node b
  rm -r "$dir"/b.img*
  mv "$dir"/backup/* "$dir"
  restart_node b
  wait_for 20 "nbdsh $(node_uri b) pass" || fail "$(node_status b .reason)"
  contains "$(node_uri b)" 0 "$1"
  [ "$(node_status b .unconfirmed)" = true ] || fail "$(node_status b)"
}

# diverge OLD NEW ALONE: as black_out, and a client writes ALONE to b.
diverge ()
{
  black_out "$1" "$2"
  fill "$(node_uri b)" "$3" 0 1
  snapshot b create "alone-$3"
  restart_node a
  wait_state a diverged
  wait_state b diverged
  node_status a .reason | grep -q "peer's copy was restored.*discard" ||
    fail "$(node_status a .reason)"
  node_status b .reason | grep -q 'this copy was restored.*discard' ||
    fail "$(node_status b .reason)"
  [ "$(node_status a .diverged.dirty_bytes)" = $((8 << 20)) ] ||
    fail "a hides what a discard would lose: $(node_status a .diverged)"
  contains "$(node_uri b)" 0 "$3"
  [ "$(head -c 1 "$dir/a.img")" = "$2" ] || fail 'the copy of a was changed'
}

# ends_with LETTER SNAPSHOT...: both nodes have this data and these snapshots.
# The last letter of a snapshot's name is its content.
ends_with ()
{
  local node name
  wait_insync
  identical
  contains "$(serving_uri)" 0 "$1"
  for node in a b; do
    has_snapshots "$node" "${@:2}"
    [ "$(node_status "$node" .unconfirmed)" = false ] ||
      fail "$(node_status "$node")"
  done
  wait_two_copies
  for name in "${@:2}"; do
    name=${name% kept}
    snapshot_contains a "$name" 0 "${name: -1}"
    snapshot_contains b "$name" 0 "${name: -1}"
    snapshot a delete "$name"
  done
}

restore_three_times ()
{
  node_args=(insecure=yes dead=4s "$@")
  restart_node a
  restart_node b
  wait_insync
  choose_primary a

  black_out o n
  snapshot b create alone-o
  restart_node a
  ends_with n 'after-n kept' 'alone-o kept'

  diverge p q r
  ctl b discard --yes || fail "$(cat "$dir/says")"
  ends_with q 'after-q kept' 'alone-r kept'

  diverge s t u
  ctl a discard --yes || fail "$(cat "$dir/says")"
  ends_with u 'before-s kept' 'after-t kept' 'alone-u kept'
  kill_nodes
  rm -r "$dir"/[ab].img*
}

mkdir "$dir/backup"
make_network 1
start_etcd
restore_three_times arbiter=etcd etcd="$etcd_urls" lease=2s grace=3s
restore_three_times arbiter=client takeover=any
