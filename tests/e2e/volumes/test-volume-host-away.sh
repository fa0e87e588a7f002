#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While one of two hosts is powered off, volumes can be created and deleted on
# the other.  New volumes can be used at once, and the names of deleted volumes
# can be reused.  When the host returns, it catches up automatically: it gets
# the new volumes and removes the deleted ones.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts

create ()
{
  duetctl_at alpha create "$@" --peer-via=ssh || fail "$(cat "$dir/says")"
}

delete ()
{
  duetctl_at alpha delete "$@" --yes --peer-via=ssh ||
    fail "$(cat "$dir/says")"
}

# use VOLUME COMMAND: runs the qemu-io COMMAND on VOLUME, through alpha's proxy.
use ()
{
  local socket
  socket=$(root_of alpha)/run/duetproxy/$1.sock
  timeout 60 qemu-io -f raw -c "$2" "nbd+unix:///?socket=$socket" \
    > "$dir/out" 2>&1 || fail "$1: $2: $(cat "$dir/out")"
}

create gone 16M
create again 16M
create kept 16M
use again 'write -P 1 0 1M'
old_port=$(grep link-port "$(root_of alpha)/etc/duet/again.conf")
cut_power beta

start_ms=$(now_ms)
create new 16M
echo "created after $(($(now_ms) - start_ms)) ms"
grep -q 'beta cannot be reached' "$dir/says" || fail "$(cat "$dir/says")"
use new 'write -P 7 1M 1M'
start_ms=$(now_ms)
delete gone --data
echo "deleted after $(($(now_ms) - start_ms)) ms"
delete again --data
# The name can be reused.  The new volume gets another link port, so that beta's
# node of the old volume cannot connect to it.
create again 16M
use again 'write -P 8 1M 1M'
[ "$old_port" != "$(grep link-port "$(root_of alpha)/etc/duet/again.conf")" ] ||
  fail 'the new volume reuses a port that beta still uses'
# This volume is both created and deleted while beta is off.
create short 16M
delete short --data

# If the image cannot be copied, no volume is created.
home=$(root_of alpha)/root
head -c 1M /dev/urandom > "$home/disk.raw"
qemu-img convert -c -f raw -O qcow2 "$home/disk.raw" "$home/disk.qcow2"
printf '#!/bin/sh\n[ "$1" != convert ] && exec /usr/bin/qemu-img "$@"\n' \
  > "$home/qemu-img"
chmod +x "$home/qemu-img"
! on_machine alpha sh -c 'PATH=/root:$PATH duetctl create empty 16M \
    --from=/root/disk.qcow2 --peer-via=ssh' || fail 'a failed import is ignored'

on_machine alpha duetctl list | grep 'gone: not yet deleted on both' ||
  fail 'the list does not say what is left to do'

# duetctl finish would repeat these commands for the wrong volume.
refused_at 1 'new is not yet created on both' alpha rename new newer
refused_at 1 'gone is not yet deleted on both' alpha rename kept gone

# duetctl finish is repeated until beta is back.  It must not reload systemd
# each time, but it enables a unit that is not enabled yet.
reloads () { on_machine alpha systemctl show -P UnitsLoadTimestampMonotonic; }
# The reload for the new volumes would come a minute after the first one.
on_machine alpha sh -c '! systemctl is-active duet-reload ||
  systemctl stop duet-reload'
before=$(reloads)
refused_at 3 'beta cannot be reached' alpha finish new
[ "$(reloads)" = "$before" ] || fail 'systemd was reloaded'
on_machine alpha systemctl disable duetproxy@new.socket
[ "$(reloads)" != "$before" ] || fail 'the test cannot see a reload'
refused_at 3 'beta cannot be reached' alpha finish new
on_machine alpha systemctl is-enabled duetproxy@new.socket ||
  fail 'the socket was not enabled'

# alpha loses power too.  The pending work must survive that.
cut_power alpha
give_power alpha
give_power beta

has_all ()
{
  local name list
  for name in alpha beta; do
    list=$(on_machine "$name" duetctl list --json |
      jq -r 'map (select (.healthy)) | map (.volume) | join (" ")')
    [ "$list" = 'again kept new' ] || return 1
  done
}
wait_for 60 has_all ||
  fail "$(for name in alpha beta; do
            on_machine "$name" duetctl list
          done)"
wait_for 20 '[ -z "$(on_machine alpha sh -c "ls /etc/duet/*ing")" ]'
no_trace_of gone
no_trace_of short
cmp "$(root_of alpha)/etc/duet/again.conf" "$(root_of beta)/etc/duet/again.conf"
use again 'read -P 8 1M 1M'
use new 'read -P 7 1M 1M'
for name in new again; do
  cmp "$(root_of alpha)/var/lib/duet/$name.img" \
    "$(root_of beta)/var/lib/duet/$name.img"
done

echo 'Each host creates the same name while the other is off'
cut_power beta
create twin 16M
use twin 'write -P 9 0 1M'
cut_power alpha
give_power beta
duetctl_at beta create twin 16M --peer-via=ssh || fail "$(cat "$dir/says")"
give_power alpha
way_out='delete twin --data --peer-via=none'
refused_at 1 "$way_out" alpha finish twin
use twin 'read -P 9 0 1M'
# shellcheck disable=SC2086 # several words
duetctl_at beta $way_out --yes || fail "$(cat "$dir/says")"
duetctl_at alpha finish twin || fail "$(cat "$dir/says")"
duetctl_at beta wait insync twin --timeout=60 || fail "$(cat "$dir/says")"
use twin 'read -P 9 0 1M'
