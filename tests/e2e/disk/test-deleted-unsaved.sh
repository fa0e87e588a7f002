#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# The data files of both nodes are deleted, and neither disk has space for a
# second copy.  The backup stops counting, and the primary keeps serving.  With
# room, both files are saved, and the pair is in sync again without a command.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

start_on_small_disks
nbdsh "$proxy_uri" 'h.pwrite (b"o" * (4 << 20), 0); h.flush ()'
wait_state a primary
for name in a b; do
  fill_disk $name
  truncate -s -1M "$dir/$name/junk"
done
rm "$dir/a/img" "$dir/b/img"

wait_state b failed 30
[ "$(node_status b .reason_id)" = FILES_MISSING ] || fail "$(node_status b)"
wait_state a solo
[ "$(node_status a .missing_file)" = "$dir/a/img" ] &&
  node_status a .warnings | grep -q 'no space for a second copy' ||
  fail "$(node_status a)"
nbdsh "$proxy_uri" 'h.pwrite (b"n" * 4096, 0); h.flush ()'

empty_disk a
empty_disk b
wait_insync 60
[ "$(node_status a .missing_file)" = null ] || fail "$(node_status a)"
cmp "$dir/a/img" "$dir/b/img"
[ "$(head -c 8192 "$dir/b/img" | tr -s on)" = no ] ||
  fail 'the saved file lacks a write'
