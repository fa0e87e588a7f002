#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With durability=flush a node that was rebooted as one of two serves nobody
# without its peer, not even the client that it served last, and says why;
# after a restart without a reboot it serves;
# beside a peer that stayed up it becomes the backup; the operator can take
# it as it is; and a peer with another durability= is refused.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

start_nodes durability=flush flush-every=1
start_proxy state="$dir/proxy.state"
write='h.pwrite(b"x" * 5000, 0)'
nbdsh "$proxy_uri" "$write"
wait_primary

# Its peer was there all the time.
kill_node "$first"
start_node "$first" durability=flush
wait_insync
wait_state "$second" primary
nbdsh "$proxy_uri" "$write; h.flush()"
[ "$(node_status "$second" .unflushed_bytes)" = 0 ] ||
  fail 'a flush has left something'

# The peer went on alone: then it is just stale.
kill_node "$first"
nbdsh "$proxy_uri" "$write"
wait_state "$second" solo
start_node "$first" durability=flush
wait_insync
nbdsh "$proxy_uri" "$write"

# Both were killed, and one is back with its page cache.
kill_nodes
start_node "$first" durability=flush
nbdsh "$proxy_uri" "assert h.pread(5000, 0) == b'x' * 5000; $write"
wait_state "$first" solo
start_node "$second" durability=flush
wait_insync

# Both were killed, and one is back after a reboot.
kill_nodes
start_lossy_node "$first"
wait_for 20 '[[ $(node_status $first .reason) == *"unflushed writes"* ]]'
! nbdsh "$(node_uri "$first")" pass 2> "$dir/refused" ||
  fail "$first serves though it may lack something"
wait_grep 'unflushed writes' "$dir/$first.log" || fail "$first does not say why"
[ "$(node_state "$first")" = waiting ] || fail 'it is served by its proxy'

# By the operator's word; the other one is stale then.
"$DUETCTL" -s "$dir/$first.ctl" promote --force
wait_state "$first" solo
nbdsh "$proxy_uri" "$write; assert h.pread(5000, 0) == b'x' * 5000"
DURABILITY='write'
start_node "$second"
wait_for 20 '[[ $(node_status $second .reason) == *"another durability="* ]]'
wait_for 20 '[[ $(node_status $first .reason) == *"another durability="* ]]'
kill_node "$second"
start_node "$second" durability=flush
wait_insync

# Without the mode nothing is missing once both have been there.
stop_nbdkit proxy
stop_node a
stop_node b
start_nodes
wait_for 20 '[ "$(node_status a .durability)" = write ]'
stop_node a
stop_node b
start_node "$second"
[[ $(node_status "$second" .reason) != *'unflushed writes'* ]] ||
  fail "$second counts as restarted with a cache"
