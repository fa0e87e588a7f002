#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If one of two blank nodes knows that their volume has existed, they create no
# empty one.  They do begin with data that has lost its metadata.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh

is_lost ()
{
  wait_for 20 "[ \$(node_status $1 .reason_id) = VOLUME_LOST ]" ||
    fail "$1: $(node_status "$1" .reason)"
  [ "$(node_status "$1" .generation.epoch)" = 0 ] || fail "$1 has a volume"
}

start_pair
write_requests 100
wait_insync
stop_node a
stop_node b
mkdir "$dir/old"
mv "$dir"/[ab].img* "$dir/old"

# The node with the lower id would create the volume.
for knowing in a b; do
  DUET_HAS_EXISTED=1 start_node $knowing
  start_node "$(peer_of $knowing)"
  is_lost a
  is_lost b
  ! nbdinfo --size "nbd://127.0.0.1:${nbd_port[a]}" || fail 'a client is served'
  wait_for 5 "grep 'does not serve: the volume is lost' '$dir/a.log'"
  stop_node a
  stop_node b
done

DUET_HAS_EXISTED=1 start_node a peer=none
is_lost a
stop_node a

rm "$dir"/[ab].img*
cp --sparse=always "$dir/old/b.img" "$dir"
DUET_HAS_EXISTED=1 start_node a
DUET_HAS_EXISTED=1 start_node b
wait_insync
verify_both
