#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The only current copy fails.  After a failed fdatasync, a restart is enough.
# A damaged copy waits for duetctl promote --force, as in docs/problems.md: the
# command refuses the worse copy, and names the ranges in doubt.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/volume-functions.sh

DURABILITY='write' # each write must meet the failing fdatasync

start_fragile_node a
start_fragile_node b
start_proxy state="$dir/proxy.state"
wait_insync
nbdsh "$proxy_uri" 'h.pwrite(b"1" * 65536, 0)'
wait_primary
kill_node "$second"
nbdsh "$proxy_uri" 'h.pwrite(b"2" * 65536, 4096)'
wait_state "$first" solo
break_disk "$first" fdatasync
nbdsh "$proxy_uri" '
try: h.pwrite(b"3" * 4096, 1 << 20)
except nbd.Error as e: assert e.errnum == 5 or e.errno == "EIO", e
else: assert False, "an fdatasync that failed was answered"'
wait_state "$first" failed
node_status "$first" .reason | grep -q 'repair its disk and restart' ||
  fail "$(node_status "$first" .reason)"

ctl_refused 'repair its disk' "$first" promote --force

# has_reason NAME TEXT
has_reason ()
{
  wait_for 30 "node_status $1 .reason | grep -q '$2'" ||
    fail "$1: $(node_status "$1" .reason)"
}

has_acknowledged_writes ()
{
  nbdsh "$proxy_uri" '
assert h.pread(4096, 0) == b"1" * 4096
assert h.pread(65536, 4096) == b"2" * 65536'
}

mend_disk "$first"
kill_node "$first"
start_fragile_node "$first"
has_acknowledged_writes

# The file loses its end, and gets its length back.
truncate -s 8M "$dir/$first.img"
wait_state "$first" failed
wait_for 30 "$DUETCTL dump-meta '$dir/$first.img.duet' --json |
  jq -e '.record | .data == \"failed\" and (.has_data | not)'" ||
  fail 'the copy counts as intact'
kill_node "$first"
truncate -s "$SIZE" "$dir/$first.img"
start_fragile_node "$first"
ctl_refused 'the peer may have a better one' "$first" promote --force
start_fragile_node "$second"
has_reason "$first" 'run duetctl promote --force on this node'
has_reason "$second" 'run duetctl promote --force on the peer'
! nbdsh "$(node_uri "$second")" pass 2> /dev/null ||
  fail 'the outdated copy was served'
ctl_refused 'is the better one' "$second" promote --force
ctl "$first" promote --force || fail "$(cat "$dir/says")"
grep -qx "  $(stat -c %s "$dir/$first.img") bytes at 0" "$dir/says" ||
  fail "$(cat "$dir/says")"
has_acknowledged_writes
wait_insync
identical

# In a new pair, the backup's disk fails, and then the primary is lost.
kill_nbdkit proxy
kill_nodes
rm "$dir"/[ab].img* "$dir/proxy.state"
start_fragile_node a
start_fragile_node b
start_proxy state="$dir/proxy.state"
wait_insync
nbdsh "$proxy_uri" 'h.pwrite(b"5" * 4096, 8 << 20)'
wait_primary
break_disk "$second" fdatasync
nbdsh "$proxy_uri" 'h.pwrite(b"6" * 4096, 9 << 20)'
wait_state "$first" solo
kill_nodes
start_node "$second"
ctl_refused 'add --yes' "$second" promote --force
ctl "$second" promote --force --yes --json || fail "$(cat "$dir/says")"
[ "$(jq -c .in_doubt "$dir/says")" = "[[$((8 << 20)),$((4 << 20))]]" ] ||
  fail "$(jq -c .in_doubt "$dir/says")"
nbdsh "$(node_uri "$second")" 'assert h.pread(4096, 8 << 20) == b"5" * 4096'
