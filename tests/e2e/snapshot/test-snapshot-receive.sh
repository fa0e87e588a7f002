#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node that was away or has a new disk receives the snapshots that it lacks,
# with the same id, content and lists of changes.  Until then, the status names
# the snapshots with one copy.  Incremental backups continue from either node.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command qemu-img qemu-nbd
SIZE=16M

# back_up NODE NAME [OPTION]: makes a backup, and compares it with the snapshot.
back_up ()
{
  "$DUETCTL" backup --from="$(node_uri "$1")" "$2" "$dir/$2.qcow2" "${@:3}" \
    > "$dir/says" 2>&1 || fail "$(cat "$dir/says")"
  qemu-img compare -q "$dir/$2.qcow2" "$(node_uri "$1")/snapshot/$2" ||
    fail "the backup of $2 differs"
}

is_whole ()
{
  has_snapshots "$1" 'monday kept' 'tuesday released' 'thursday kept'
  snapshot_contains "$1" monday 0 aaaa....
  snapshot_contains "$1" thursday 0 ab.a.cd.
  has_changes "$1" 'monday tuesday' 1+1
  has_changes "$1" 'tuesday thursday' '2+1 5+2'
}

start_nodes
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" a 0 4
wait_insync
snapshot a create monday
back_up a monday

kill_node b
fill "$proxy_uri" b 1 1
snapshot a create tuesday
back_up a tuesday --since=monday
snapshot a release tuesday
fill "$proxy_uri" c 5 1
snapshot a create wednesday
nbdsh "$proxy_uri" 'h.trim(1 << 20, 2 << 20)'
fill "$proxy_uri" d 6 1
snapshot a create thursday
snapshot a delete wednesday
fill "$proxy_uri" e 0 1
node_status a .snapshots.one_copy_names | grep -q thursday ||
  fail "$(node_status a .snapshots)"

start_node b
wait_two_copies
is_whole b

# The node that has received the snapshots passes them on.
kill_node a
fill "$proxy_uri" f 3 1
rm -r "$dir"/a.img*
start_node a
wait_two_copies
! node_status a '.warnings[]' | grep -i snapshot || fail 'a warning remains'
kill_node b
contains "$proxy_uri" 0 eb.f.cd.
is_whole a
back_up a thursday --since=tuesday
snapshot a rollback monday --from="$(node_uri a)"
contains "$proxy_uri" 0 aaaa....
