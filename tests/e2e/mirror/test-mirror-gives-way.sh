#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If both disks are full, the snapshot of a mirror's round gives way to a write,
# also with when-full=keep-snapshots.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/writer-functions.sh

SIZE=16M
round=mirror.offsite.2026-03-01T12:00:05Z

for name in a b; do
  mount_disk "$name" 80M
  start_node "$name" file="$dir/$name/img" when-full=keep-snapshots
done
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" a 0 8
wait_insync
snapshot a create $round
fill_disk a
fill_disk b
fill "$proxy_uri" b 0 8
for name in a b; do
  has_snapshots "$name" "$round lost"
done
wait_insync
cmp "$dir/a/img" "$dir/b/img"
