#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The primary's machine loses power while the only client is idle, so no packet
# announces the failure.  The other node takes over within three seconds,
# without any client request.
#
# Runs alone: it measures the time with the default timeouts.
#
#   client -- unix socket -- proxy, b [namespace: 10.9.0.2]
#                              |  veth
#                              a [namespace: 10.9.0.1]
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/cable-functions.sh

far=duet-far-$$
near=duet-near-$$

# start_at NAMESPACE NAME ADDRESS PEER-ADDRESS
start_at ()
{
  local run_in=(ip netns exec "$1")
  start_node "$2" --ip-addr=0.0.0.0 listen="$3:${link_port[$2]}" \
    peer="$4:${link_port[$(peer_of "$2")]}" insecure=yes \
    dead=$((1000 * patience))
}

lay_cable $far $near

start_at $far a 10.9.0.1 10.9.0.2
start_at $near b 10.9.0.2 10.9.0.1
wait_insync
run_in=(ip netns exec "$near")
start_proxy_to proxy "nbd://10.9.0.1:${nbd_port[a]}" \
  "nbd://10.9.0.2:${nbd_port[b]}"
run_in=()
nbdsh "$proxy_uri" "
h.pread(4096, 0)
open('$dir/connected', 'w').close()
while not os.path.exists('$dir/enough'): time.sleep(0.05)
h.pread(4096, 0)" &
client=$!
tracked+=("$client")
wait_for 20 "[ -e '$dir/connected' ]" || fail 'the client is not served'
[ "$(node_state a)" = primary ] || fail "a is $(node_state a)"

ip -n $far route add blackhole 10.9.0.2
cut_ms=$(now_ms)
wait_state b solo 30
took_ms=$(($(now_ms) - cut_ms))
echo "b serves after $took_ms ms"
touch "$dir/enough"
wait "$client"
[ "$took_ms" -le $((3000 * patience)) ] || fail "the takeover took $took_ms ms"
