#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume whose VOLUME.conf was written by hand does not start empty after the
# loss of its data.  After "duetctl delete", its name can be used again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_these_hosts alpha
rm "$(root_of alpha)/etc/duet/pair.conf"

create ()
{
  printf '%s\n' 'node=alpha 127.0.0.1' size=16M \
    > "$(root_of alpha)/etc/duet/disk.conf"
  on_machine alpha systemctl enable --now duet@disk
  on_machine alpha qemu-io -f raw -c 'write -P 7 0 1M' nbd://127.0.0.1
}

create
on_machine alpha sh -ec 'duetctl pool --scheduled
  systemctl stop duet@disk
  rm /var/lib/duet/disk.img*
  systemctl start duet@disk'
wait_for 20 'duetctl_at alpha status disk; grep "volume is lost" "$dir/says"' ||
  fail "$(cat "$dir/says")"
! on_machine alpha qemu-io -f raw -c 'read 0 1M' nbd://127.0.0.1 ||
  fail 'an empty volume is served'

duetctl_at alpha delete disk --data --yes || fail "$(cat "$dir/says")"
create
