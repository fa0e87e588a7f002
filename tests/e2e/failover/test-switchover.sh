#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl switchover hands the primary role over, from either node, under
# load through the proxy: the client sees no error, all that was answered is on
# both copies, and both stay members.  No step waits for a timeout.
# long-switchover-pause measures the delay.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

turns=$(short_or_long 4 10)

switchover ()
{
  "$DUETCTL" -s "$dir/$1.ctl" switchover "${@:2}" --json > "$dir/answer" ||
    fail "switchover at $1"
}

start_nodes dead=600000
start_proxy timeout=600000
start_writer area=16777216 connections=2 depth=4
wait_primary

for ((turn = 1; turn <= turns; turn++)); do
  check_writer
  # In turn the one that hands over and the one that takes over is asked.
  asked=$first
  [ $((turn % 4)) -lt 2 ] || asked=$second
  switchover "$asked"
  [ "$(jq -r .status.state "$dir/answer")" = \
    "$([ "$asked" = "$first" ] && echo backup || echo primary)" ] ||
    fail "$asked says $(cat "$dir/answer")"
  [ "$(node_state "$second")" = primary ] || fail "$second does not serve"
  # More than can be in flight, so that the new primary has answered some.
  wait_written 50
  is_insync a && is_insync b || fail 'they are not in sync'
  [ "$(node_status a .dirty_bytes)" = 0 ] || fail 'a copy is stale'
  first=$second
  second=$(peer_of "$first")
done
stop_writer
[ "$(grep -c 'session .* lost' "$dir/proxy.log")" -ge "$turns" ] ||
  fail 'the proxy did not move'

# Both copies are the same, and neither was ever alone.
stop_nbdkit proxy
verify "$(node_uri "$first")"
identical
! grep -qE 'solo:|candidate:' "$dir/a.log" "$dir/b.log" ||
  fail 'a node was alone'

# --to says who shall be primary, which may be so already.
epoch=$(node_status a .generation.epoch)
switchover "$first" --to=this
switchover "$second" --to=peer
[ "$(node_status a .generation.epoch)" = "$epoch" ] || fail 'it was so already'
switchover "$first" --to=peer
[ "$(node_state "$second")" = primary ] || fail "$second does not serve"
[ "$(node_status a .generation.epoch)" = $((epoch + 1)) ] || fail 'no switch'
