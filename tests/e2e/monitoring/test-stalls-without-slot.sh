#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Block status and the reads of a snapshot do not pass through the core.  If the
# disk hangs under such a request, the status still reports a stall.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
require_command nbdinfo
SIZE=16M

for node in a b; do
  with_preload eio EIO_FILE="$dir/$node.img" start_node $node
done
wait_insync
choose_primary a
fill "$(node_uri a)" x 0 1
snapshot a create before
wait_two_copies

echo lseek > "$dir/a.img.hang"
nbdinfo --map "$(node_uri a)" > /dev/null &
mapper=$!
echo pread > "$dir/b.img.hang"
snapshot_contains b before 0 x &
reader=$!
tracked+=("$mapper" "$reader")

for node in a b; do
  wait_for 60 "node_status $node '.problems[].kind' | grep 'requests stall'" ||
    fail "$node: $(node_status $node '.reason, .problems')"
  [ "$(node_status $node .healthy)" = false ]
done
rm "$dir"/?.img.hang
wait "$mapper"
wait "$reader"
for node in a b; do
  wait_for 10 "[ \$(node_status $node .healthy) = true ]" ||
    fail "$node: $(node_status $node '.reason, .problems')"
done
