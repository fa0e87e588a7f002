#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On a disk without any free space, a deletion frees the snapshot's space and
# its slot, and the other snapshots stay.  This holds for the newest snapshot
# too, if all slots are used, and if the node is killed after the command.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/writer-functions.sh

SIZE=32M
mount_disk a 80M
volume=$(node_uri a)

start ()
{
  start_node a peer=none file="$dir/a/img"
}

use_all_space ()
{
  cat /dev/zero >> "$dir/a/junk" 2> /dev/null || true
}

# frees MIB: waits until that much space is free.
frees ()
{
  wait_for 30 "[ \$(free_kib a) -ge $(($1 * 1024 - 256)) ]" ||
    fail "$(free_kib a) KiB are free, expected $1 MiB"
}

# Of the 14 MiB that "tuesday" saves, "monday" needs 12.  Of the 7 MiB that
# "thursday" saves, "wednesday" needs 6.
start
fill "$volume" a 0 16
snapshot a create monday
fill "$volume" b 0 2
snapshot a create tuesday
fill "$volume" c 0 14
snapshot a create wednesday
fill "$volume" d 0 1
snapshot a create thursday
fill "$volume" e 0 7

use_all_space
snapshot a delete tuesday
frees 2
snapshot_contains a monday 0 "$(repeat 16 a)"
has_changes a 'monday wednesday' 0+14

use_all_space
snapshot a delete thursday
kill_node a
start
frees 1
has_snapshots a 'monday kept' 'wednesday kept'
snapshot_contains a monday 0 "$(repeat 16 a)"
snapshot_contains a wednesday 0 "$(repeat 14 c)aa"
has_changes a wednesday 0+7

# The slot is free when the command returns, even if the space is not yet.
empty_disk a
create_many a hour 3 256
ctl_refused 'maximum number' a snapshot create more
fill "$volume" f 0 8
for victim in hour256 wednesday; do
  use_all_space
  snapshot a delete "$victim"
  empty_disk a
  snapshot a create "after-$victim"
done
[ "$(snapshots_of a .state | grep -c kept)" = 256 ] ||
  fail "$(snapshots_of a .state | sort | uniq -c)"
snapshot_contains a monday 0 "$(repeat 16 a)"
snapshot_contains a hour255 0 "$(repeat 7 e)$(repeat 7 c)aa"

use_all_space
snapshot a delete monday
frees 14
contains "$volume" 0 "$(repeat 8 f)$(repeat 6 c)aa"
