#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The volume ends within a block that the primary cannot read.  The primary
# repairs that block while its own file has grown, but the backup's has not.
# Slow syncs let the read arrive before the longer file is durable.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

old=$(((1 << 20) + 512)) new=$((2 << 20))
add_preload slow-sync
SLOW_SYNC_FILE=$dir/a.delay \
  start_fragile_node a size=$old dead=300000 takeover=any
start_node b size=$old dead=300000
wait_insync
choose_primary a

# The client connects first, because a new connection waits for a resize.
mkfifo "$dir/go"
nbdsh "$(node_uri a)" "
h.pwrite(b'x' * 512, 1 << 20)
open('$dir/written', 'w')
open('$dir/go').read()
assert h.pread(512, 1 << 20) == b'x' * 512" &
reader=$!
tracked+=("$reader")
wait_for 30 "[ -e '$dir/written' ]"

kill_node b STOP
echo 700 > "$dir/a.delay"
"$DUETCTL" -s "$dir/a.ctl" resize $new > "$dir/resize.log" 2>&1 &
resize=$!
tracked+=("$resize")
wait_for 30 "[ \"\$(stat -c %s '$dir/a.img')\" = $new ]"
mkdir "$dir/a.img.bad"
touch "$dir/a.img.bad/256"
echo > "$dir/go"
wait_for 30 '[ "$(node_status a .in_flight)" = 1 ]'
rm "$dir/a.delay"
# The record still has the old size when the bad block is saved with it.
wait_for 30 '"$DUETCTL" dump-meta "$dir/a.img.duet" > "$dir/meta"
  grep -q "512 bytes .* cannot be read" "$dir/meta"' ||
  fail "the block is not recorded: $(cat "$dir/meta")"
kill_node b CONT

wait "$reader" || fail 'the block was not read'
wait "$resize" || fail "$(cat "$dir/resize.log")"
! grep 'outside the volume' "$dir/b.log" || fail 'the backup dropped the link'
[ ! -e "$dir/a.img.bad/256" ] || fail 'the block was not rewritten'
wait_insync
cmp "$dir/a.img" "$dir/b.img"
