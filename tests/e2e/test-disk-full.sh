#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If the disk of the backup or of the primary is full, the other node continues
# and the client sees no error.  When there is space again, a restart brings the
# failed node up to date.
. "$(dirname "$0")/functions.sh"
. tests/e2e/writer-functions.sh

start_on_small_disks
node_status a '.warnings[]' | grep -q "a/img is in memory" ||
  fail "no warning about the tmpfs: $(node_status a .warnings)"
start_writer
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
  stop_node "$victim"
  empty_disk "$victim"
  start_on_small_disk "$victim"
done
wait_insync
stop_writer
verify "$dir/a/img"
verify "$dir/b/img"
cmp "$dir/a/img" "$dir/b/img"
