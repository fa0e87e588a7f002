#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The network silently drops large packets (an MTU black hole).  The status and
# the log report this as long as it lasts.  With a somewhat larger MTU, the
# nodes connect and replicate by using smaller packets.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

# The MTU is so small that the handshake cannot get through.
open_line -m 400
start_distant a
start_distant b
for node in a b; do
  wait_for 60 "node_status $node .reason | grep 'large packets vanish'" ||
    fail "$node: $(node_status $node .reason)"
done
# Each retry opens a TCP connection.  That alone must not clear the reason.
for _ in {1..40}; do
  node_status a .reason | grep -q 'large packets vanish' ||
    fail "the reason was cleared: $(node_status a .reason)"
  sleep 0.05
done
line mtu 1300
wait_insync
wait_grep 'large packets vanish' "$dir/a.log" "$dir/b.log" ||
  fail 'neither node logs the problem'
nbdsh "nbd://10.9.0.1:${nbd_port[a]}" 'h.pwrite (os.urandom (1 << 20), 0)'
identical
