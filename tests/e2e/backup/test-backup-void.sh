#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The data changes without a client's write.  The list of changes is then
# complete or void on both nodes, so each incremental backup equals the volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command qemu-img qemu-nbd
SIZE=8M
day=0

# plant NODE MIB: another program writes into a hole of NODE's data file.
plant ()
{
  printf outside |
    dd of="$dir/$1.img" bs=1M seek="$2" conv=notrunc status=none
}

# back_up NODE: the next incremental backup must equal NODE's data file.
back_up ()
{
  local since=day$day name=day$((++day))
  snapshot a create "$name"
  "$DUETCTL" backup --from="$(node_uri "$1")" --since="$since" "$name" \
    "$dir/$name.qcow2" > "$dir/says" 2>&1 || fail "$(cat "$dir/says")"
  qemu-img compare -U -F raw "$dir/$name.qcow2" "$dir/$1.img" ||
    fail "the backup of $name differs from the volume"
}

# both_list RANGES: the changes since the last backup.
both_list ()
{
  has_changes a "day$day" "$1"
  has_changes b "day$day" "$1"
}

serve_alone ()
{
  wait_for 20 '[ "$(node_state a)" = solo ] || ctl a promote --force' ||
    fail "$(cat "$dir/says")"
  wait_state a solo
}

start_nodes
choose_primary a
fill "$(node_uri a)" a 0 1
snapshot a create day0
"$DUETCTL" backup --from="$(node_uri a)" day0 "$dir/day0.qcow2"

echo 'a crash, a resync, a rollback and a verify leave the lists exact'
kill_node b
serve_alone
fill "$(node_uri a)" b 1 1
start_node b
wait_insync
ctl a verify || fail "$(cat "$dir/says")"
both_list 1+1
back_up b
! grep void "$dir/says" || fail 'a complete list counts as void'
snapshot a rollback day0
both_list 1+1
back_up b

echo 'the only current copy is changed while its node is stopped'
stop_node b
serve_alone
back_up a
stop_node a
plant a 2
start_node a
serve_alone
has_changes a "day$day" 0+8
has_changes a 'day0 day1' 1+1
grep -q 'list of changes is void' "$dir/a.log" || fail 'nothing is logged'
kill_node a
# With checksums, a verify would undo the changes that are planted below.
start_node a checksums=no
serve_alone
# Node b fetches the snapshot, and has no write of its own to list.
start_node b
wait_two_copies
has_changes b "day$day" 0+8
back_up b
grep -q 'is void, so all data' "$dir/says" || fail "$(cat "$dir/says")"
both_list ''

echo 'a verify repairs the backup with data that no client has written'
plant a 3
ctl a verify --repair --from=this || [ $? = 5 ] || fail "$(cat "$dir/says")"
both_list 0+8
back_up a

echo 'so does a full resync'
plant a 4
ctl a resync --full --yes || fail "$(cat "$dir/says")"
wait_insync
both_list 0+8
back_up a

echo 'data and metadata are restored, but the snapshots are not'
stop_node b
serve_alone
stop_node a
mkdir "$dir/saved"
cp -a "$dir/a.img" "$dir/a.img.duet" "$dir/saved"
start_node a
serve_alone
fill "$(node_uri a)" c 5 1
back_up a
has_changes a "day$day" ''
stop_node a
cp -a "$dir"/saved/* "$dir"
start_node a
serve_alone
back_up a
