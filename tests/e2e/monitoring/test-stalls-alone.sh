#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node reports a request that still waits, also for a client without a proxy.
# The problem ends with the request.  A proxy counts a stall if its connection
# to the node is interrupted.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
require_command curl pgrep socat
SIZE=16M

stall ()
{
  node_status a '.problems[] | select (.kind == "requests stall") | .text'
}

with_preload slow-sync SLOW_SYNC_FILE="$dir/slow" \
  start_node a peer=none durability=flush dead=1000
nbdsh "$(node_uri a)" 'h.pwrite (bytes (4096), 0); h.flush ()'
echo -1 > "$dir/slow"
nbdsh "$(node_uri a)" 'h.pwrite (bytes (4096), 0); h.flush ()' &
writer=$!
tracked+=("$writer")
wait_for 30 'stall | grep "a request has been waiting for .* s at this node"' ||
  fail "$(node_status a .problems)"
[ "$(node_status a .healthy)" = false ]
echo 0 > "$dir/slow"
wait "$writer"
wait_for 10 '[ "$(node_status a .healthy)" = true ]' ||
  fail "$(node_status a .problems)"
[ -z "$(stall)" ]

start_relay ()
{
  socat UNIX-LISTEN:"$dir/relay",unlink-early,fork \
    TCP:127.0.0.1:"${nbd_port[a]}" &
  pid[relay]=$!
}

start_relay
start_proxy_to proxy "nbd+unix:///?socket=$dir/relay" -- connections=1 \
  timeout=1000 "$(http_of proxy)"
mkfifo "$dir/guest"
qemu-io -f raw "$proxy_uri" <> "$dir/guest" > "$dir/guest.out" &
tracked+=("$!")
echo 'write 0 4k' > "$dir/guest"
wait_grep wrote "$dir/guest.out"
before=$(metric proxy duetproxy_stalls_total)
kill_nbdkit relay STOP
mapfile -t relays < <(pgrep -P "${pid[relay]}")
kill -KILL "${relays[@]}"
kill_nbdkit relay
echo 'read 0 4k' > "$dir/guest"
wait_for 20 \
  '[[ $(metric proxy duetproxy_pause_seconds) =~ ^([4-9]|[1-9][0-9]) ]]'
start_relay
wait_grep 'read 4096' "$dir/guest.out"
[ "$(metric proxy duetproxy_stalls_total)" -gt "$before" ] ||
  fail 'the stall is not counted'
