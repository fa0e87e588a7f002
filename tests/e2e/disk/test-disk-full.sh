#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If the disk of the backup or of the primary is full, the other node continues
# and the client sees no error.  When there is room again, the failed node is
# resynced without a command.  The same holds if both disks are full, in a
# resync, and after a start on a full disk.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

start_on_small_disks
node_status a '.warnings[]' | grep -q "a/img is in memory" ||
  fail "no warning about the tmpfs: $(node_status a .warnings)"
start_writer area=$((48 << 20))
for role in second first; do
  wait_insync
  wait_primary
  victim=${!role}
  other=$(peer_of "$victim")
  fill_disk "$victim"
  wait_state "$victim" failed
  wait_state "$other" solo
  [[ $(node_status "$victim" .reason) == 'no space is left'* ]] ||
    fail "$(node_status "$victim" .reason)"
  wait_for 20 \
    '[ "$(node_status "$victim" ".space.free_bytes < 1048576")" = true ]'
  [ "$(node_status "$other" .peer.state)" = failed ] ||
    fail "$(node_status "$other" .peer)"
  wait_written 100
  empty_disk "$victim"
done
wait_insync 60
stop_writer
verify "$dir/a/img"
verify "$dir/b/img"
cmp "$dir/a/img" "$dir/b/img"

# Both disks are full.  Writes fail, reads work, and only one copy fails.
nbdsh "$proxy_uri" 'h.trim(16 << 20, 0)'
for name in a b; do
  stop_node "$name"
  fill_disk "$name"
  start_on_small_disk "$name"
  wait_insync
done
nbdsh "$proxy_uri" '
import errno
try:
    h.pwrite(b"x" * (8 << 20), 0)
    sys.exit("a write fits on a full disk")
except nbd.Error as e:
    assert e.errnum == errno.ENOSPC, e
h.pread(4096, 0)'
wait_primary
wait_state "$second" failed

# The resync after a restart finds the disk still full.
empty_disk "$first"
nbdsh "$proxy_uri" 'h.pwrite(b"y" * (8 << 20), 0)'
stop_node "$second"
start_on_small_disk "$second"
wait_for 20 '[[ $(node_status "$second" .reason) == "no space is left"* ]]'

# With only a little room, the node does not try again.
count_returns ()
{
  grep -c 'has space again' "$dir/$second.log" || true
}
returns=$(count_returns)
truncate -s -1M "$dir/$second/junk"
sleep 3
[ "$(count_returns)" = "$returns" ] ||
  fail "$second returns to a disk that is nearly full"
empty_disk "$second"
wait_insync 60
cmp "$dir/a/img" "$dir/b/img"
