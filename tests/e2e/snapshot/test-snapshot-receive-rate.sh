#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The transfer of a snapshot obeys resync-rate=, and both nodes report it.  If
# either node is killed, the transfer continues where it has stopped.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

SIZE=32M
rate='resync-rate=4M'

# Prints how many MiB of snapshots b has stored.
received ()
{
  du -sm "$dir/b.img.snapshots" 2> /dev/null | cut -f 1
}

# Prints how many MiB the running process of b has written to files.
written ()
{
  awk '$1 == "wchar:" { print int ($2 / 1048576) }' "/proc/${pid[b]}/io"
}

# At first the transfer is so slow that it outlasts the checks of the status.
start_node a resync-rate=256K
start_node b "$rate"
wait_insync
start_proxy state="$dir/proxy.state"
contains "$proxy_uri" 0 .
wait_insync
kill_node b
fill "$proxy_uri" a 0 24
snapshot a create monday
# The volume is empty again, so its resync has nothing to send.
nbdsh "$proxy_uri" 'h.zero(24 << 20, 0)'

start_node b "$rate"
wait_for 30 '[ "$(node_status b .snapshots.receiving)" = monday ]'
for name in a b; do
  # A node warns only after it has received the peer's list.
  wait_for 10 "node_status $name '.warnings[]' | grep monday" ||
    fail "$name does not warn: $(node_status "$name" .warnings)"
done
[ "$(snapshots_of a .copies)" = 1 ] || fail 'a counts an incomplete copy'
! nbdsh "$(node_uri b)/snapshot/monday" pass 2> /dev/null ||
  fail 'b serves an incomplete snapshot'

restart_a ()
{
  kill_node a
  contains "$proxy_uri" 0 .
  start_node a "$rate"
}

began=$(now_ms)
restart_a
wait_for 60 '[ "$(received)" -ge 10 ]'
restart_a
wait_for 60 '[ "$(received)" -ge 20 ]'
took=$(($(now_ms) - began))
[ "$took" -ge 3000 ] || fail "20 MiB at 4 MiB/s took only $took ms"
[ "$(written)" -le 27 ] || fail "b has written $(written) MiB to store 20"

kill_node b
start_node b "$rate"
wait_two_copies
[ "$(written)" -le 14 ] || fail "b has written $(written) MiB to store 4"
snapshot_contains b monday 0 "$(repeat 24 a)."
has_changes b monday 0+24
