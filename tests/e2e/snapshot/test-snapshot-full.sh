#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The disk that holds the volume and its snapshots runs full, through snapshot
# data or through the volume's own data.  The node drops the snapshots and
# reports them as lost.  No write fails.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_root
SIZE=16M
mkdir "$dir/disk"
mount -t tmpfs -o size=20M none "$dir/disk" 2> /dev/null || skip 'no mount here'
at_exit 'umount "$dir/disk"'

# lost NAME: checks that the snapshot NAME was lost for lack of space, and that
# the status has a warning.  Then deletes the snapshot.
lost ()
{
  wait_for 10 "node_status a '.warnings[]' | grep 'snapshots of this node'" ||
    fail "$(node_status a .)"
  "$DUETCTL" -s "$dir/a.ctl" snapshot list --json |
    jq -e ".snapshots[] | select (.name == \"$1\") | .state == \"lost\" and
           (.error | test (\"space\"))" > /dev/null || fail "$1 is not lost"
  ctl a snapshot delete "$1" || fail "$(cat "$dir/says")"
}

start_node a peer=none file="$dir/disk/a.img"
nbdsh "$(node_uri a)" 'h.pwrite(b"1" * 12582912, 0)'
ctl a snapshot create first || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'h.pwrite(b"2" * 12582912, 0)'
lost first

# Here the snapshot's data fits, but later writes to the volume's holes do not.
nbdsh "$(node_uri a)" 'h.trim(10485760, 6291456)'
ctl a snapshot create second || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'h.pwrite(b"3" * 6291456, 0)
assert h.pread(1, 0) == b"3"'
nbdcopy "$(node_uri a)/snapshot/second" "$dir/second"
cmp -n 6291456 "$dir/second" <(head -c 6291456 /dev/zero | tr '\0' 2) ||
  fail 'the snapshot "second" has changed'
nbdsh "$(node_uri a)" '
h.pwrite(b"4" * 10485760, 6291456)
assert h.pread(16777216, 0) == b"3" * 6291456 + b"4" * 10485760'
lost second

# A rollback that would fill the disk and lose the snapshots is refused.
nbdsh "$(node_uri a)" 'h.trim(6291456, 10485760)'
ctl a snapshot create third || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'h.pwrite(b"5" * 6291456, 0)'
ctl_refused "snapshots is full" a snapshot rollback third --from="$(node_uri a)"
nbdsh "$(node_uri a)" 'assert h.pread(6291456, 0) == b"5" * 6291456'
[ "$("$DUETCTL" -s "$dir/a.ctl" snapshot list --json |
     jq -r '.snapshots[] | .name + .state')" = thirdkept ] ||
  fail "$("$DUETCTL" -s "$dir/a.ctl" snapshot list)"
[ "$(node_state a)" = solo ] || fail "$(node_status a .reason)"
