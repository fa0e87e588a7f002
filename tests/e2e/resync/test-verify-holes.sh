#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A verify and a full resync of a large volume with little data do not read its
# holes, which would take hours.  Data that faces a hole is still found.
size=$(((2 << 40) + 5000)) # the last region and the last block are partial
SIZE=$size
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

truncate -s "$size" "$dir/probe" 2> /dev/null || skip 'no files of 2 TiB here'
rm "$dir/probe"
page=$((4080 * 8 * (4 << 20))) # the bytes that one search for holes covers

# compare STATUS DIFFERENCES OPTION...
compare ()
{
  local status=0
  timeout 120 "$DUETCTL" -s "$dir/a.ctl" verify --json "${@:3}" > "$dir/says" ||
    status=$?
  [ "$status" = "$1" ] || fail "status $status: $(cat "$dir/says")"
  jq -e ".checked_bytes == $size and .differences == $2" "$dir/says" \
    > /dev/null || fail "$(cat "$dir/says")"
}

# plant NODE OFFSET: another program writes into a hole of NODE's copy.
plant ()
{
  printf x | dd of="$dir/$1.img" bs=1 seek="$2" conv=notrunc status=none
}

start_node a
start_node b
wait_insync
choose_primary a
start_proxy
fill "$proxy_uri" x 0 1
fill "$proxy_uri" y $((1 << 20)) 1
compare 0 '[]'

echo 'data on one node, and a hole on the other'
plant a $((page - 1))
plant b $((3 * page))
plant b $((size - 1))
planted="[[$((page - 4096)), 4096], [$((3 * page)), 4096],
  [$((size - 904)), 904]]"
compare 5 "$planted"
compare 5 "$planted" --repair --from=this
compare 0 '[]'

echo 'a full resync'
plant a $((5 * page))
plant b $((7 * page - 1))
ctl a resync --full --yes || fail "$(cat "$dir/says")"
wait_insync 120
compare 0 '[]'

echo 'a new node gets the data and a snapshot'
snapshot a create before
kill_node b
rm -r "$dir"/b.img*
fill "$proxy_uri" z 0 1
start_node b
wait_insync 120
wait_two_copies
compare 0 '[]'
snapshot_contains b before 0 x.
snapshot_contains b before $((1 << 20)) y.
[ "$(du -k "$dir/b.img" | cut -f 1)" -lt 16384 ] || fail 'holes were filled'
