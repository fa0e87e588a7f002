#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Garbage, half frames, huge lengths, well-formed nonsense in the peer's own
# name and floods of connections on the link port, while clients write:
# nobody dies, memory stays bounded, no client sees an error, and the nodes
# find each other again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh

start_pair
start_paced_writer
wait_insync
seed=$RANDOM
echo "seed $seed"

# Strangers: the pair does not even lose its link.
before=$(node_status a .generation.epoch)
for node in a b; do
  { head -c 100000 /dev/urandom > "/dev/tcp/127.0.0.1/${link_port[$node]}"
  } 2> /dev/null || true
  "$BUILD/tests/tool-link" forge "${link_port[$node]}" 0 50 "$seed"
done
wait_written 100
is_insync a || fail "a is $(node_state a)"
[ "$(node_status a .generation.epoch)" = "$before" ] ||
  fail 'strangers have parted the nodes'

outlive_flood

# In the peer's name.
for round in $(seq "$(short_or_long 1 3)"); do
  for node in a b; do
    peer=$(node_status "$(peer_of $node)" .node)
    "$BUILD/tests/tool-link" forge "${link_port[$node]}" "$peer" 30 \
      $((seed + round))
  done
  wait_written 50
done
wait_insync 60
have_not_grown
stop_writer
verify_both
