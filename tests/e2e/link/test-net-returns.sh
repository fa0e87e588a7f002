#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The resync of a returning backup over a slow network does not stall the
# clients of the solo primary.  In the end, both copies are equal.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

DURABILITY='write' # with flush, writes are sent to the peer during a resync

sent_kib ()
{
  ip -j -s link show near | jq '.[0].stats64.tx.bytes / 1024 | floor'
}

start_distant_pair
kill_node b
nbdsh "$uri" '
for i in range (24):
  h.pwrite (os.urandom (1 << 20), (32 + i) << 20)'
# wirefilter's queue has no limit.  The sender's window keeps it short.
ip route add 10.9.0.2/32 dev near cwnd lock 32
line bandwidth 300K
start_distant b
wait_for 20 '[ "$(node_status a .resync.done_bytes)" -gt 0 ]'

# A client that waits for the link cannot write more than the link carries.
before_kib=$(sent_kib) lost_before=$(lost)
nbdsh "$uri" '
for i in range (1024):
  h.pwrite (os.urandom (8192), i * 8192)'
carried_kib=$(($(sent_kib) - before_kib))
[ "$(lost)" = "$lost_before" ] || fail 'the link was lost'
[ "$(node_state a) $(node_state b)" = 'solo syncing' ] ||
  fail "the resync ended too soon: a is $(node_state a), b is $(node_state b)"
echo "the link carried $carried_kib KiB while the client wrote 8192 KiB"
[ "$carried_kib" -lt 6144 ] || fail 'the resync stalls clients'
line bandwidth 0
wait_insync
identical
