#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If a node's disk returns errors for a write, an fdatasync or a read, the other
# node continues and the client sees no error.  The failed node stays failed
# until it is restarted and resynced.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh

start_fragile_node a
start_fragile_node b
start_proxy state="$dir/proxy.state"
start_writer
for fault in 'backup pwrite' 'backup fdatasync' 'primary pwrite' \
             'primary fdatasync' 'primary pread'; do
  wait_insync
  wait_primary
  if [[ $fault == primary* ]]; then victim=$first; else victim=$second; fi
  break_disk "$victim" "${fault#* }"
  wait_state "$victim" failed
  wait_state "$(peer_of "$victim")" solo
  wait_written 100
  mend_disk "$victim"
  [ "$(node_state "$victim")" = failed ] ||
    fail "$fault: the node left the failed state without a restart"
  stop_node "$victim"
  start_fragile_node "$victim"
done
wait_insync
stop_writer
verify_both
