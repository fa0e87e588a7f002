#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without checksums, duetctl verify compares both copies under load: it finds a
# planted difference and nothing else, --repair needs the right copy,
# and --rate and --stop do what they say.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

# compare STATUS OPTION...: at the primary; what it says is in $dir/says.
compare ()
{
  local status=0
  "$DUETCTL" -s "$dir/$first.ctl" verify "${@:2}" > "$dir/says" 2>&1 ||
    status=$?
  [ "$status" = "$1" ] || fail "status $status: $(cat "$dir/says")"
}

start_nodes checksums=no
start_proxy
start_paced_writer area=16777216
wait_primary
nbdsh "$proxy_uri" 'h.pwrite(os.urandom(32 << 20), 16 << 20)'
compare 0
grep -q '^64 MiB compared: both copies are the same' "$dir/says" ||
  fail "$(cat "$dir/says")"
"$DUETCTL" -s "$dir/$second.ctl" verify > "$dir/says" 2>&1 && fail 'a backup'
grep -q 'not primary: run the command' "$dir/says" || fail "$(cat "$dir/says")"

# Two blocks side by side and one more, changed behind the backup's back.
printf x | dd of="$dir/$second.img" bs=1 seek=$((40 << 20)) conv=notrunc \
  status=none
printf x | dd of="$dir/$second.img" bs=1 seek=$(((40 << 20) + 4097)) \
  conv=notrunc status=none
printf x | dd of="$dir/$second.img" bs=1 seek=$(((64 << 20) - 1)) \
  conv=notrunc status=none
compare 5
grep -q "^differs: 8192 bytes at $((40 << 20))\$" "$dir/says" ||
  fail "$(cat "$dir/says")"
grep -q "^differs: 4096 bytes at $(((64 << 20) - 4096))\$" "$dir/says" ||
  fail "$(cat "$dir/says")"
grep -q 'compared: 3 blocks differ; ' "$dir/says" || fail "$(cat "$dir/says")"
compare 5 --json
jq -e '.different_blocks == 3 and .ended == null and (.active | not)
  and (.differences | length) == 2' "$dir/says" > "$dir/true" ||
  fail "$(cat "$dir/says")"
# Nobody is told that all is well until it is.
"$DUETCTL" -s "$dir/$first.ctl" status > "$dir/says"
grep -q 'compared    12 KiB differ, found 20.*, not repaired' "$dir/says" ||
  fail "$(cat "$dir/says")"
[ "$(node_status "$first" '[.healthy, (.reason | test ("blocks that differ")),
  .compared.different_blocks] | @text')" = '[false,true,3]' ] ||
  fail "$(node_status "$first")"
compare 2 --repair
grep -q 'cannot know which copy is right' "$dir/says" ||
  fail "$(cat "$dir/says")"
compare 5 --repair --from=this
grep -q '3 blocks differed and were sent again' "$dir/says" ||
  fail "$(cat "$dir/says")"
[ "$(node_status "$first" '[.healthy, .compared.different_blocks,
  now - .compared.time < 60] | @text')" = '[true,0,true]' ] ||
  fail "$(node_status "$first")"
compare 0

# Slowly, until it is verify --stop was used.
"$DUETCTL" -s "$dir/$first.ctl" verify --rate=4M > "$dir/slow" 2>&1 &
slow=$!
tracked+=("$slow")
wait_for 20 '[ "$(node_status "$first" ".verify.active and
  .verify.checked_bytes > 4194304")" = true ]'
[ "$(node_status "$first" '.verify.bytes_per_second < 5000000')" = true ] ||
  fail "too fast: $(node_status "$first" .verify)"
"$DUETCTL" -s "$dir/$first.ctl" verify 2> "$dir/says" && fail 'two at once'
grep -q 'running already' "$dir/says" || fail "$(cat "$dir/says")"
"$DUETCTL" -s "$dir/$first.ctl" verify --stop > "$dir/says"
status=0
wait "$slow" || status=$?
[ "$status" = 1 ] || fail "status $status"
grep -q 'verify --stop was used' "$dir/slow" || fail "$(cat "$dir/slow")"

stop_writer
stop_nbdkit proxy
verify "$(node_uri "$first")"
identical

# The result outlives the process.
found=$(node_status "$first" .compared)
[ "$(jq .time <<< "$found")" -gt 0 ] || fail "$found"
stop_node "$second"
stop_node "$first"
start_nodes
[ "$(node_status "$first" .compared)" = "$found" ] ||
  fail "$(node_status "$first" .compared), not $found"
