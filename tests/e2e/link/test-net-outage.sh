#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A network outage shorter than dead= does not close the link, despite TCP's
# exponential retransmission backoff.  A longer outage closes the link.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

# outage SECONDS: drops all packets for SECONDS.
outage ()
{
  line loss 100
  sleep "$1"
  line loss 0
}

# Returns when the link has carried data in both directions.
replicate ()
{
  nbdsh "nbd://10.9.0.1:${nbd_port[a]}" 'h.pwrite (b"x" * 4096, 0)'
}

open_line
start_distant a dead=5500
start_distant b dead=5500
wait_insync
replicate
# TCP alone would retransmit after 3 s, and then only after 6 s.
for i in $(seq "$(short_or_long 1 3)"); do
  outage 3.6
  replicate
  [ "$(lost)" = 0 ] || fail "outage $i ended the link"
done
[ "$(node_state a) $(node_state b)" = 'primary backup' ] ||
  fail "a is $(node_state a), b is $(node_state b)"
line loss 100
wait_for 10 '[ "$(lost)" -gt 0 ]' || fail 'a long outage did not close the link'
line loss 0
wait_insync
