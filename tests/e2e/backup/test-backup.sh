#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl backup makes one full and five incremental backups, and qemu-img alone
# restores each of them byte for byte.  An incremental backup copies only the
# changed data.  An interrupted backup resumes where it stopped.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd nbdcopy
SIZE=96M
umask 022
from=(--from="$(node_uri a)" --from="$(node_uri b)")

backup ()
{
  "$DUETCTL" backup "${from[@]}" "$@" > "$dir/says" 2>&1
}

start_node a
start_node b
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(33554432), 12345)'
wait_insync
mkdir "$dir/chain"
last=
for i in {0..5}; do
  ctl a snapshot create "day$i" || fail "$(cat "$dir/says")"
  backup ${last:+--since="$last"} "day$i" "$dir/chain/day$i.qcow2" ||
    fail "$(cat "$dir/says")"
  # The next incremental backup needs only the snapshot's list of changes.
  [ -z "$last" ] || ctl b snapshot release "$last" || fail "$(cat "$dir/says")"
  nbdcopy "$(node_uri a)/snapshot/day$i" "$dir/day$i.raw"
  last=day$i
  nbdsh "$(node_uri a)" "
h.pwrite(os.urandom(70000), $i * 5000000 + 77)
h.zero(200000, 3000000 + $i * 900000)
h.trim(1048576, 20971520 + $i * 1048576)"
  # The list of changes survives a crash and a takeover.
  [ "$i" != 2 ] || { kill_node b; start_node b; wait_insync; }
done

for i in {0..5}; do
  qemu-img check -q "$dir/chain/day$i.qcow2"
  qemu-img convert -O raw "$dir/chain/day$i.qcow2" "$dir/restored.raw"
  cmp "$dir/restored.raw" "$dir/day$i.raw" || fail "the backup of day$i differs"
  [ "$(stat -c %a "$dir/chain/day$i.qcow2")" = 600 ] ||
    fail "other users can read the backup of day$i"
done
[ "$(stat -c %s "$dir/chain/day5.qcow2")" -lt 4000000 ] ||
  fail 'an incremental backup copies unchanged data'

# Interrupt a backup, then resume it.
"$DUETCTL" backup "${from[@]}" --rate=8M day5 "$dir/again.qcow2" &
begun=$!
tracked+=("$begun")
wait_for 20 "[ -e '$dir/again.qcow2.part.state' ]" ||
  fail 'no checkpoint was saved'
[ "$(cut -d ' ' -f 19 "/proc/$begun/stat")" = 19 ] ||
  fail 'the backup does not run at nice 19'
kill -KILL "$begun"
wait "$begun" 2> /dev/null || true
[ ! -e "$dir/again.qcow2" ] || fail 'the backup finished before the kill'
wait_for 10 "qemu-img info '$dir/again.qcow2.part'"
[ "$(stat -c %a "$dir/again.qcow2.part")" = 600 ] ||
  fail 'other users can read an unfinished backup'
chmod 644 "$dir/again.qcow2.part" # as older releases left it
backup day5 "$dir/again.qcow2" || fail "$(cat "$dir/says")"
[ "$(stat -c %a "$dir/again.qcow2")" = 600 ] ||
  fail 'other users can read a resumed backup'
# The snapshot has over 30 MiB of data.
grep -qE 'qcow2: [12]?[0-9](\.[0-9]+)? MiB of 96 MiB' "$dir/says" ||
  fail "the backup started over: $(cat "$dir/says")"
qemu-img compare "$dir/again.qcow2" "$dir/day5.raw" > /dev/null ||
  fail 'the resumed backup differs'

# Invalid requests are refused and leave no files behind.
! backup day5 "$dir/again.qcow2" || fail 'a file was overwritten'
grep -q 'already exists' "$dir/says"
! backup --since=day4 day5 "$dir/x.qcow2" ||
  fail 'a backup without its base succeeded'
grep -q 'has to be the backup of day4' "$dir/says"
cp "$dir/chain/day0.qcow2" "$dir/day4.qcow2"
! backup --since=day4 day5 "$dir/x.qcow2" || fail 'a wrong base was accepted'
grep -q "is not a finished backup of this volume's snapshot day4" "$dir/says"
! backup day9 "$dir/x.qcow2" || fail 'a backup of a missing snapshot succeeded'
grep -q 'no node can read the snapshot day9' "$dir/says" ||
  fail "$(cat "$dir/says")"
kill_node b
! backup day9 "$dir/x.qcow2" || fail 'a backup of a missing snapshot succeeded'
grep -q 'no node can read the snapshot day9' "$dir/says" ||
  fail "wrong message while one node is down: $(cat "$dir/says")"
start_node b
wait_insync
[ ! -e "$dir/x.qcow2.part" ] || fail 'a .part file remains'
