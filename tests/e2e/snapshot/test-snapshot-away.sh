#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Snapshots are deleted, released and created again under the same names while
# one node is down.  When that node returns, it deletes and releases them too,
# and fetches the new ones.
# If the nodes have different snapshots with one name, commands refuse that name
# until one of the two snapshots is deleted.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command nbdcopy qemu-img
SIZE=8M

write ()
{
  nbdsh "$(node_uri "$1")" "h.pwrite(b'$2' * 1048576, 0)"
}

# snapshots NODE: prints the name of each snapshot, its state on NODE, and its
# state on the peer.  "-" means that a node does not have the snapshot.
snapshots ()
{
  "$DUETCTL" -s "$dir/$1.ctl" snapshot list --json |
    jq -r '.snapshots[] | [.name, if .here then .state else "-" end,
           .peer // "-"] | join (" ")' | sort
}

# lists NODE LINE...: waits until NODE's snapshots are exactly these LINEs.
lists ()
{
  local node=$1
  shift
  wait_for 20 "[ \"\$(snapshots $node)\" = '$(printf '%s\n' "$@")' ]" ||
    fail "$node has: $(snapshots "$node")"
}

# backup_has NAME TEXT: a backup of snapshot NAME must begin with TEXT.
backup_has ()
{
  rm -f "$dir/backup.qcow2"
  "$DUETCTL" backup --from="$(node_uri b)" --from="$(node_uri a)" "$1" \
    "$dir/backup.qcow2" > "$dir/says" 2>&1 || fail "$(cat "$dir/says")"
  qemu-img convert -O raw "$dir/backup.qcow2" "$dir/backup.raw"
  [ "$(head -c 1 "$dir/backup.raw")" = "$2" ] ||
    fail "the backup of $1 has $(head -c 1 "$dir/backup.raw"), not $2"
}

forgets ()
{
  wait_for 10 "! remembers $1" || fail "$1 remembers deletions"
}

make ()
{
  ctl "$1" snapshot create "$2" || fail "$(cat "$dir/says")"
}

start_nodes
choose_primary a
write a 1
make a monday
make a tuesday
make a wednesday

# Node a remembers the commands that b misses, even if a is restarted.
kill_node b
wait_for 10 'ctl a promote --force' || fail "$(cat "$dir/says")"
write a 2
ctl a snapshot delete monday || fail "$(cat "$dir/says")"
make a monday
ctl a snapshot release tuesday || fail "$(cat "$dir/says")"
stop_node a
start_node a
wait_state a solo
ctl a snapshot delete wednesday || fail "$(cat "$dir/says")"
make a wednesday
start_node b
wait_insync
lists a 'monday kept kept' 'tuesday released released' 'wednesday kept kept'
lists b 'monday kept kept' 'tuesday released released' 'wednesday kept kept'
backup_has monday 2
forgets a
forgets b
for name in monday tuesday wednesday; do
  ctl b snapshot delete "$name" || fail "$(cat "$dir/says")"
done
lists a
lists b

# If one node refuses a deletion, both nodes keep the snapshot.
make a monday
nbdsh "$(node_uri b)/snapshot/monday" "
open('$dir/reading', 'w').close()
while not os.path.exists('$dir/enough'): time.sleep(0.05)" &
reader=$!
tracked+=("$reader")
wait_for 10 "[ -e '$dir/reading' ]" || fail 'the reader has not started'
for what in delete release; do
  ctl_refused 'is being read at the peer' a snapshot "$what" monday
  ctl_refused 'is being read: stop the' b snapshot "$what" monday
done
lists a 'monday kept kept'
make a tuesday

# Node a restarts, and the reader disconnects.  The deletion then succeeds.
kill_node a
start_node a
touch "$dir/enough"
wait "$reader" || true
wait_insync
ctl a snapshot delete monday || fail "$(cat "$dir/says")"
lists a 'tuesday kept kept'

# The peer refuses a deletion that it has missed.  It is repeated soon.
make a busy
rm "$dir/reading" "$dir/enough"
nbdsh "$(node_uri b)/snapshot/busy" "
open('$dir/reading', 'w').close()
while not os.path.exists('$dir/enough'): time.sleep(0.05)" &
tracked+=("$!")
wait_for 10 "[ -e '$dir/reading' ]" || fail 'the reader has not started'
ctl a pause || fail "$(cat "$dir/says")"
ctl a snapshot delete busy || fail "$(cat "$dir/says")"
ctl a resume || fail "$(cat "$dir/says")"
wait_insync
# This command waits for its turn, until the peer has refused the deletion.
make a later
ctl a snapshot delete later || fail "$(cat "$dir/says")"
remembers a || fail 'the peer has deleted a snapshot that is being read'
touch "$dir/enough"
forgets a
lists b 'tuesday kept kept'

# The peer that has missed a deletion is replaced by an empty one.
kill_node b
wait_for 10 'ctl a promote --force' || fail "$(cat "$dir/says")"
ctl a snapshot delete tuesday || fail "$(cat "$dir/says")"
remembers a || fail 'a has forgotten a deletion that b has missed'
rm -r "$dir"/b.img*
start_node b
wait_insync
forgets a
lists a
lists b

# Each node creates a snapshot "friday" while the other node is down.
kill_node b
wait_for 10 'ctl a promote --force' || fail "$(cat "$dir/says")"
write a 3
make a friday
kill_node a
start_node b
wait_for 10 'ctl b promote --force' || fail "$(cat "$dir/says")"
write b 4
make b friday
start_node a
wait_state a diverged
wait_for 10 'ctl b discard --yes' || fail "$(cat "$dir/says")"
wait_insync
lists a 'friday - kept' 'friday kept -'
ctl a snapshot list
[ "$(grep -c 'friday  id [0-9a-f]\{16\}$' "$dir/says")" = 2 ] ||
  fail "$(cat "$dir/says")"
ctl_refused 'two snapshots of that name' a snapshot delete friday
ctl_refused 'two snapshots of that name' b snapshot create friday
ctl_refused 'two snapshots "friday"' a snapshot rollback friday \
  --from="$(node_uri b)" --from="$(node_uri a)"
! "$DUETCTL" backup --from="$(node_uri b)" --from="$(node_uri a)" friday \
  "$dir/friday.qcow2" > "$dir/says" 2>&1 || fail 'a backup took one of the two'
grep -q 'two snapshots of that name' "$dir/says" || fail "$(cat "$dir/says")"

id_at ()
{
  "$DUETCTL" -s "$dir/$1.ctl" snapshot list --json |
    jq -r '.snapshots[] | select (.here) | .id'
}
backup_has "$(id_at a)" 3
backup_has "$(id_at b)" 4
ctl a snapshot rollback "$(id_at b)" --from="$(node_uri b)" \
  --from="$(node_uri a)" || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'assert h.pread(1, 0) == b"4"'
ctl a snapshot delete "$(id_at b | head -n 1)" || fail "$(cat "$dir/says")"
backup_has friday 3

# A paused backup counts as outdated, but its deletions still reach the peer,
# even if the backup is restarted.
undo=$(snapshots a | grep -o '^before-rollback-[^ ]*')
ctl a snapshot delete "$undo" || fail "$(cat "$dir/says")"
make a saturday
make a sunday
ctl a pause || fail "$(cat "$dir/says")"
wait_state a solo
ctl b snapshot delete saturday || fail "$(cat "$dir/says")"
ctl b snapshot release sunday || fail "$(cat "$dir/says")"
stop_node b
start_node b
ctl a resume || fail "$(cat "$dir/says")"
wait_insync
lists a 'friday kept kept' 'sunday released released'
forgets b

# The node that has missed some commands is promoted, and the other copy is
# discarded.  The deleted snapshots do not return, even if a name is used again.
make a monday
make a tuesday
make a thursday
kill_node b
wait_for 10 'ctl a promote --force' || fail "$(cat "$dir/says")"
write a 5
kill_node a
start_node b
wait_for 10 'ctl b promote --force' || fail "$(cat "$dir/says")"
write b 6
ctl b snapshot delete monday || fail "$(cat "$dir/says")"
ctl b snapshot delete tuesday || fail "$(cat "$dir/says")"
make b tuesday
ctl b snapshot release thursday || fail "$(cat "$dir/says")"
remembers b || fail 'b has not recorded the deletion that a has missed'
start_node a
wait_state a diverged
wait_for 10 'ctl b discard --yes' || fail "$(cat "$dir/says")"
wait_insync
forgets b
lists a 'friday kept kept' 'sunday released released' \
  'thursday released released' 'tuesday kept kept'
backup_has tuesday 6
