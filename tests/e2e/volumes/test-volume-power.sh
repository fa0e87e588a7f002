#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What a command has reported as done survives a power cut of both hosts.  An
# interrupted rename is undone.  A disabled unit stays disabled, and temporary
# files block no command.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/power-functions.sh

start_power_hosts 'alpha beta'
ssh=--peer-via=ssh

# The next command's fsync would also commit what this one has left unsynced.
reports ()
{
  succeeds alpha "$@" $ssh
  [ -z "${LONG:-}" ] || cut_both
}

on_machine alpha touch /etc/duet/{old.conf,old.creating,old.renaming}.new \
  /etc/duet/pair.{conf,pooling}.new
reports pool add slow /srv/slow
for name in alpha beta; do
  echo '# a note' >> "$(root_of $name)/etc/duet/pair.conf"
done
reports create old 16M --pool=slow
use old 'write -P 1 0 64k'
succeeds alpha snapshot create monday old
reports create clone 16M --from=snapshot/monday@old
succeeds alpha rename old new $ssh
cut_both
pair_has '^pool=slow' && pair_has 'a note' || fail 'pair.conf has lost a line'
no_trace_of old
is_whole new 1
is_whole clone 1

echo 'A rename is interrupted while beta has the new name'
cut_during alpha 4 rename clone other $ssh
[ $interrupted = yes ] || fail 'the rename has ended'
no_trace_of other
is_whole clone 1

on_machine beta systemctl disable -q duet@clone
sync_disks beta
# A node has received a part of a snapshot.
on_machine beta touch /srv/slow/duet/new.img.snapshots/0000000000000001.new
reports delete new --data --yes
succeeds alpha pool remove slow $ssh
cut_both
no_trace_of new
! pair_has '^pool=' || fail 'the pool is back'
left=$(find {"$(root_of alpha)","$(root_of beta)"}/{srv/slow,etc/systemd} \
         -name '*new.*')
[ -z "$left" ] || fail "files are back: $left"
! on_machine beta systemctl is-enabled duet@clone || fail 'clone is enabled'
! on_machine beta systemctl is-active duet@clone || fail 'clone runs'

# If a rename cannot be undone, the mail reports that.
on_machine alpha touch /etc/duet/clone.renaming
on_machine alpha systemctl stop duet@clone
duetctl_at alpha monitor || true
grep -q 'rename is not yet undone' "$dir/says" || fail "$(cat "$dir/says")"
