#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A switchover applies no write twice.  Two clients with a proxy each write to
# the same ranges, and the checker allows no exception.  The switchovers come
# from commands, and from a third client that cannot reach the primary.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh

DURABILITY='write' # several clients need it

switchovers=$(short_or_long 40 500)

# start_client NAME NODE-URI NODE-URI
start_client ()
{
  start_duetproxy "$1" -U "$dir/$1.sock" node="$2" node="$3" timeout=20s
  start_load "nbd+unix:///?socket=$dir/$1.sock" islands=2 depth=2 reads=30
}

# Connects to the backup as a proxy does that cannot reach the primary.  The
# backup follows such a report only once a second.
report_unreachable ()
{
  local name=duet/1:00000000000000aa:$round:0.0000000000000000
  name+=:unreachable:turn=0
  nbdinfo --size "$(node_uri "$second")/$name" > /dev/null 2>&1
}

# A silent node would cause a failover, which may apply a write twice.
for node in a b; do
  start_node $node dead=20s local-socket="$dir/$node.local"
done
wait_insync
start_client tcp "$(node_uri a)" "$(node_uri b)"
start_client local "$(LOCAL=yes proxied_uri a)" "$(LOCAL=yes proxied_uri b)"
wait_each_answered
wait_primary
epoch=$(node_status a .generation.epoch)

for ((round = 1; round <= switchovers; round++)); do
  if ((round % 20 == 0)); then
    wait_for 30 report_unreachable || fail "$second does not take the role"
  else
    ctl "$second" switchover --to=this || fail "$(cat "$dir/says")"
  fi
  first=$second
  second=$(peer_of "$first")
  wait_each_answered
done
stop_loads

[ "$(node_status a .generation.epoch)" = $((epoch + switchovers)) ] ||
  fail "there were other changes than $switchovers switchovers"
! grep -E 'solo:|candidate:' "$dir/a.log" "$dir/b.log" ||
  fail 'the link was lost'
check_linear
identical
