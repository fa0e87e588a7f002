#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume of 0.8 gets its checksums while a client writes.  After a downgrade,
# 0.8 writes without them, and the next upgrade refuses no block.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/release-functions.sh

# restart_with FUNCTION: restarts one node at a time.
restart_with ()
{
  local name
  for name in b a; do
    stop_node "$name"
    "$1" "$name"
    wait_insync
    wait_written 100
  done
}

wait_covered ()
{
  local name covered='.checksums | .on and .uncovered_bytes == 0'
  for name in a b; do
    wait_for 30 "[ \$(node_status $name '$covered') = true ]" ||
      fail "$name: $(node_status "$name" .checksums)"
  done
  check_writer
}

build_older 0.8 build/nbdkit-duet-plugin.so
start_older_node a
start_older_node b
start_proxy state="$dir/proxy.state"
wait_insync
start_paced_writer
wait_written 200
ctl a snapshot create before || fail "$(cat "$dir/says")"
wait_written 100
restart_with start_node
wait_covered
restart_with start_older_node
restart_with start_node
wait_covered
stop_writer
wait_primary
ctl "$first" verify || fail "$(cat "$dir/says")"
for name in a b; do
  nbdsh "$(node_uri "$name")/snapshot/before" \
    'for at in range (0, 12 << 20, 1 << 20): h.pread (1 << 20, at)'
  [ "$(node_status "$name" '.checksums.repaired_blocks + .unreadable.bytes +
                            .checksums.wrong_pieces')" = 0 ] ||
    fail "$name: $(node_status "$name" '.checksums, .unreadable')"
done
stop_nbdkit proxy
stop_node a
stop_node b
verify_both
