#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# With peer=none, a volume with one copy serves at once.  A second copy can be
# added while the volume is in use, and can be removed again permanently.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

start_node a peer=none
wait_state a solo
# The node is already solo while its first generation becomes durable.
wait_for 10 '[ "$(node_status a .healthy)" = true ]' ||
  fail 'a node with peer=none is reported as unhealthy'
node_status a .reason | grep -q 'has no peer' || fail "$(node_status a)"
start_proxy
start_paced_writer
wait_written 50

# For a client of the proxy, the restart is only a short pause.
stop_node a
start_node a
start_node b
wait_insync
wait_written 50

# Remove the peer permanently: restart the remaining node with peer=none.
stop_node b
stop_node a
start_node a peer=none
wait_written 50
stop_writer
stop_nbdkit proxy
stop_node a

# A node that had a peer needs promote --force before it serves a client without
# a proxy.
start_node b peer=none
node_status b .reason | grep -q 'promote --force' || fail "$(node_status b)"
ctl b promote --force || fail "$(cat "$dir/says")"
wait_state b solo
nbdsh "$(node_uri b)" 'h.pread (512, 0)'
