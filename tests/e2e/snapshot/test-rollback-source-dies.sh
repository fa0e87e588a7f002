#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A rollback reads the snapshot from the peer, whose machine dies silently.  The
# command must fail instead of waiting forever.  A second run completes it.
#
#   duetctl [namespace: 10.9.0.2] -- veth -- a [10.9.0.1], b [10.9.0.3]
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/cable-functions.sh

servers=duet-servers-$$
side=duet-side-$$
lay_cable $servers $side
ip -n $servers addr add 10.9.0.3/32 dev veth
uri_a=nbd://10.9.0.1:${nbd_port[a]}

# io COMMAND...: a client of a.
io ()
{
  ip netns exec $side qemu-io -f raw "${@/#/--cmd=}" "$uri_a" > "$dir/says" ||
    fail "$(cat "$dir/says")"
}

rollback ()
{
  ip netns exec $side timeout 120 "$DUETCTL" -s "$dir/a.ctl" \
    snapshot rollback old "$@" --from="$uri_a" > "$dir/rollback" 2>&1
}

require_command qemu-io
run_in=(ip netns exec "$servers")
start_node a --ip-addr=10.9.0.1 insecure=yes
start_node b --ip-addr=10.9.0.3 insecure=yes \
  --filter=log --filter=delay rdelay=3600 \
  logfile="$dir/requests"
wait_insync
io 'write -P 1 0 1M' flush
snapshot a create old
wait_two_copies
io 'write -P 2 0 1M' flush

rollback --from="nbd://10.9.0.3:${nbd_port[b]}" &
command=$!
tracked+=("$command")
wait_for 30 "grep -q ' Read ' '$dir/requests'" || fail "$(cat "$dir/rollback")"
ip -n $servers addr del 10.9.0.3/32 dev veth
status=0
wait "$command" || status=$?
[ $status = 1 ] || fail "status $status: $(cat "$dir/rollback")"
grep -q 'again' "$dir/rollback" || fail "$(cat "$dir/rollback")"

rollback || fail "$(cat "$dir/rollback")"
io 'read -P 1 0 1M'
kill_nodes
