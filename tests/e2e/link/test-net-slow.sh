#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A slow link is not mistaken for a dead one.  A frame that takes several times
# dead= to arrive gets through, and the roles do not change.
# Runs alone: a busy machine distorts the emulated link.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

open_line
# wirefilter's queue has no limit.  The sender's window keeps it short, so that
# the round trip stays below dead=.
ip route add 10.9.0.2/32 dev near cwnd lock 32
start_distant a dead=1000
start_distant b dead=1000
wait_insync
uri=nbd://10.9.0.1:${nbd_port[a]}
nbdsh "$uri" 'h.pwrite (b"x" * 4096, 0)'
line bandwidth 300K
begin=$(now_ms)
nbdsh "$uri" 'h.pwrite (os.urandom (1 << 20), 4096)' &
writer=$!
wait_for 10 "node_status a .reason | grep -q 'writes wait for the peer'" ||
  fail "the status does not name the link: $(node_status a .reason)"
wait "$writer"
took=$(($(now_ms) - begin))
[ "$took" -gt 2000 ] || fail "the network is not slow enough: $took ms"
[ "$(node_state a) $(node_state b)" = 'primary backup' ] ||
  fail "a is $(node_state a), b is $(node_state b)"
! grep closed "$dir/a.log" "$dir/b.log" || fail 'the link was lost'
identical
