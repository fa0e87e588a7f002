#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# A node's machine is restored from a snapshot, with data and metadata of the
# same moment, while its peer has newer writes.  Both nodes are still in the
# same generation.  The old copy must be resynced before it is used, whether it
# is the backup's or the primary's.  The same holds if only the metadata is old.
# If the data file is replaced by an old one, the node does not start, although
# few blocks differ.  A node that was solo in the snapshot tries to reach its
# peer before it serves clients.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

take_snapshot ()
{
  mkdir -p "$dir/snapshot"
  cp --sparse=always "$dir/$1.img" "$dir/$1.img.duet" "$dir/snapshot"
  taken=$(od -A n -t u4 -j $((16384 + 4084)) -N 4 "$dir/snapshot/$1.img.duet")
}

# restore NAME [FILE]: restores both files of NAME, or only FILE.
restore ()
{
  if [ $# = 1 ]; then
    set -- "$1" "$1.img" "$1.img.duet"
  fi
  (cd "$dir/snapshot" && cp --sparse=always "${@:2}" ..)
}

write ()
{
  nbdsh "$proxy_uri" "h.pwrite (b'$2' * 65536, $1)"
}

has ()
{
  nbdsh "$proxy_uri" "assert h.pread (65536, $1) == b'$2' * 65536"
}

# count_of NAME: prints the write counter of NAME that its peer has stored.  See
# docs/dev/disk-format.md.
count_of ()
{
  od -A n -t u4 -j $((16384 + 4088)) -N 4 "$dir/$(peer_of "$1").img.duet"
}

wait_remembered ()
{
  wait_for 20 '[ "$(count_of "$old")" -gt "$taken" ]' ||
    fail "the peer has not stored the new write counter of $old"
}

start_nodes
start_proxy
write 0 o
write 20971520 o
wait_insync
backup=$(peer_of "$(primary)")

take_snapshot "$backup"
write 20971520 n
kill_node "$backup"
restore "$backup"
start_node "$backup"
wait_insync
identical

old=$(primary)
take_snapshot "$old"
write 41943040 n
wait_remembered
stop_nbdkit proxy
stop_node "$(peer_of "$old")"
stop_node "$old"
restore "$old"
start_node a
start_node b
start_proxy
has 41943040 n
wait_insync
identical
wait_grep 'older than' "$dir/$old.log" ||
  fail "the log of the restored node does not say what happened"

# Restore only the metadata.  The data is newer.
old=$backup
[ "$(node_state "$old")" = backup ] || old=$(peer_of "$backup")
take_snapshot "$old"
write 50331648 n
wait_remembered
stop_node "$old"
restore "$old" "$old.img.duet"
start_node "$old"
wait_insync
identical

# Restore only the data.  After a switchover, the old primary stores samples
# (block hashes) of its last writes.  The samples identify the data; see
# docs/dev/disk-format.md.
knows ()
{
  od -A n -v -t u8 -w16 -j $((1528 + $2)) -N 256 "$dir/$1.img.duet" |
    grep -q "^ *$3 "
}

old=$(primary)
take_snapshot "$old"
write 37000000 x
"$DUETCTL" -s "$dir/$old.ctl" switchover > "$dir/says"
block=$((37000000 / 4096 * 4096))
wait_for 20 'knows "$old" 0 "$block" || knows "$old" 4096 "$block"' ||
  fail 'the last written block is not among the samples'
stop_node "$old"
cp --sparse=always "$dir/$old.img" "$dir/newest.img"
rm "$dir/$old.img"
restore "$old" "$old.img"
! (start_node "$old") > "$dir/says" 2>&1 ||
  fail 'the node started with old data'
wait_grep 'the data that this node last stored' "$dir/$old.log" ||
  fail "$(tail -n 3 "$dir/$old.log")"
mv "$dir/newest.img" "$dir/$old.img"
start_node "$old"
wait_insync
identical
stop_node "$old"
restore "$old" "$old.img"
start_node "$old"
wait_insync
identical
wait_grep 'while this node was stopped' "$dir/$old.log" ||
  fail 'the node does not log that its data file was overwritten'

# Restore a node to a time when it was solo.  A solo node serves clients without
# a proxy, so it must ask its peer first.  Here the peer is slow to answer.
old=$(primary)
other=$(peer_of "$old")
stop_node "$other"
write 0 o
stop_node "$old"
take_snapshot "$old"
start_node "$old"
start_node "$other"
wait_insync
[ "$(primary)" = "$other" ] || ctl "$old" switchover ||
  fail "$(cat "$dir/says")"
stop_node "$old"
write 0 n
restore "$old"
kill_node "$other" STOP
start_node "$old" dead=20000
wait_for 20 'node_status "$old" .reason | grep -q "looks for its peer"' ||
  fail "$(node_status "$old")"
nbdsh "$(node_uri "$old")" 'assert h.pread (1, 0) == b"n"' &> "$dir/says" &
client=$!
wait_for 20 '[ "$(node_status "$old" .connections)" != 0 ]'
kill_node "$other" CONT
wait "$client" || grep -q nbd_connect "$dir/says" || fail 'old data is served'
wait_insync
identical

# A peer that never answers delays the clients only briefly.
stop_node "$old"
write 0 m
kill_node "$other"
start_node "$old"
kill_node "$old" STOP
start_node "$other"
nbdsh "$(node_uri "$other")" 'assert h.pread (1, 0) == b"m"'
