#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node made by copying the other's files, a node that is its own peer,
# and a third node that dials a pair: each says what is wrong, in status
# and log, once; and a pair that a third node dials goes on, also if that is a
# clone of one of the two.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# says NAME PATTERN: in its status, and once in its log.
says ()
{
  wait_for 20 "node_status $1 .reason | grep -q '$2'" ||
    fail "$1: $(node_status "$1" .reason)"
  [ "$(grep -c "$2" "$dir/$1.log")" = 1 ] ||
    fail "$1 logs it $(grep -c "$2" "$dir/$1.log") times"
}

start_node a
stop_node a
cp "$dir/a.img" "$dir/b.img"
cp "$dir/a.img.duet" "$dir/b.img.duet"
start_node a
start_node b
says a "own id: does peer= point to this node, or was the metadata"
says b "own id: does peer= point to this node, or was the metadata"
stop_node b

# The word is gone with its cause.
wait_for 20 "! node_status a .reason | grep -q 'own id'" ||
  fail "a: $(node_status a .reason)"
stop_node a

: > "$dir/a.log"
start_node a peer=127.0.0.1:"${link_port[a]}"
says a 'own id'
stop_node a

# The copy's data is no harm: without the metadata it is a peer.
rm "$dir/b.img" "$dir/b.img.duet"
start_nodes
choose_primary a
peer_of () { if [ "$1" = b ]; then echo a; else echo b; fi; }
free_port port
link_port[c]=$port
free_port port
nbd_port[c]=$port
: > "$dir/b.log"
start_node c
says c 'it is linked to another node'
wait_for 20 "grep -q 'no link with 127.0.0.1: it is not the node' \
  '$dir/b.log'" || fail 'b does not name the stranger'
is_insync a || fail 'the pair has parted'
[ "$(grep -c 'is not the node' "$dir/b.log")" = 1 ] || fail 'b repeats itself'
stop_node c

# A clone of b: once a has seen both, it stays with the first.
stop_node b
rm "$dir/c.img" "$dir/c.img.duet"
cp --sparse=always "$dir/b.img" "$dir/c.img"
cp "$dir/b.img.duet" "$dir/c.img.duet"
start_node b
wait_insync
: > "$dir/a.log"
peer_of () { if [ "$1" = a ]; then echo b; else echo a; fi; }
: > "$dir/c.log"
start_node c
wait_for 20 "grep -q \"it has the id of this node's peer\" '$dir/a.log'" ||
  fail 'a does not name the clone'
wait_for 20 "node_status c .reason | grep -q 'whether this node is a clone'" ||
  fail "c: $(node_status c .reason)"
wait_insync
lost=$(grep -c 'closed' "$dir/a.log")
# A new link ends the warning, until the clone connects again.
wait_for 20 "node_status a '.warnings[]' | grep -q 'machine cloned'" ||
  fail "a: $(node_status a .warnings)"
is_insync a || fail 'the pair has parted again'
[ "$lost" -lt 8 ] || fail "the link was lost $lost times"

# The clone was there first.  So the peer goes on with that, and b, which has
# what was written before, serves nobody, not even when it is the only one left.
stop_node b
stop_node a
start_node a
wait_for 30 'is_insync a' || fail 'a does not take the clone for its peer'
start_node b takeover=any
wait_for 20 "node_status b .reason | grep -q 'whether this node is a clone'" ||
  fail "b: $(node_status b .reason)"
nbdsh "$(node_uri a)" 'h.pwrite(b"new" * 1000, 0)'
stop_node c
kill_node a
! nbdsh "$(node_uri b)" 'pass' 2> /dev/null || fail 'b serves an old copy'
peer_of () { if [ "$1" = b ]; then echo a; else echo b; fi; }
start_node a
wait_insync
identical
