#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl backup resumes after the destination disk ran full, both for a full
# backup and with --since.  When there is space again, the same command
# completes the backup.  This works although client writes have changed the
# snapshot's extents in the meantime.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd nbdcopy
SIZE=96M

backup ()
{
  "$DUETCTL" backup --from="$(node_uri a)" --from="$(node_uri b)" "$@" \
    > "$dir/says" 2>&1
}

# interrupted_backup KIB ARGUMENT...: runs a backup with a file size limit of
# KIB.  The backup must fail after it has saved a checkpoint in its .state file.
interrupted_backup ()
{
  (trap '' XFSZ; ulimit -f "$1"; backup "${@:2}") &&
    fail 'the backup succeeded despite the file size limit'
  ls "$dir"/*.part.state > /dev/null ||
    fail "no checkpoint was saved: $(cat "$dir/says")"
}

# is_snapshot NAME: checks that the backup file equals the snapshot NAME, and
# that the last run has resumed.
is_snapshot ()
{
  nbdcopy "$(node_uri a)/snapshot/$1" "$dir/$1.raw"
  qemu-img compare "$dir/$1.qcow2" "$dir/$1.raw" > /dev/null ||
    fail "the backup of $1 differs: $(cat "$dir/says")"
  # The snapshot has 30 MiB of data, and the checkpoint is at 16 MiB.
  grep -qE 'qcow2: 1?[0-9](\.[0-9]+)? MiB of 96 MiB' "$dir/says" ||
    fail "the backup started over: $(cat "$dir/says")"
  [ ! -e "$dir/$1.qcow2.part.state" ] || fail 'the .state file remains'
}

start_node a
start_node b
fill='h.pwrite(bytes(65536), 0); h.pwrite(os.urandom(31391744), 65536)'
nbdsh "$(node_uri a)" "$fill"
wait_insync
since=()
for day in day0 day1; do
  ctl a snapshot create "$day" || fail "$(cat "$dir/says")"
  interrupted_backup 17000 "${since[@]}" "$day" "$dir/$day.qcow2"
  # The snapshot's first 64 KiB are allocated zeros.  After this write, the
  # snapshot reports them as a hole.
  nbdsh "$(node_uri a)" 'h.pwrite(b"x" * 4096, 0)'
  backup "${since[@]}" "$day" "$dir/$day.qcow2" || fail "$(cat "$dir/says")"
  is_snapshot "$day"
  nbdsh "$(node_uri a)" "$fill"
  since=(--since="$day")
done

# A checkpoint is ignored if an older release wrote it, or if it is invalid.
# Data after the checkpoint is copied again, because it may be torn.
ctl a snapshot create day2 || fail "$(cat "$dir/says")"
interrupted_backup 17000 day2 "$dir/day2.qcow2"
state=$dir/day2.qcow2.part.state
head -n 1 "$state" > "$dir/identity"
for note in 33554432 'copied 999999999999' 'copied 3355443'; do
  { cat "$dir/identity"; printf %s "$note"; } > "$state"
  interrupted_backup 17000 day2 "$dir/day2.qcow2"
  [ "$(tail -n 1 "$state")" = 'copied 16777216' ] ||
    fail "the backup trusted the checkpoint '$note': $(cat "$state")"
done
qemu-io -f qcow2 -c 'write -P 9 17M 64k' -c 'write -P 9 80M 64k' \
  "$dir/day2.qcow2.part" > /dev/null
backup day2 "$dir/day2.qcow2" || fail "$(cat "$dir/says")"
is_snapshot day2
