#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl apply" gives a pair.conf to a pair that has only complete VOLUME.conf
# files.  The peer is recognized by its volume, and is not retired.  Later, a
# stopped host with the newer copy is not replaced.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_these_hosts 'alpha beta gamma' dead=3s
on_machine alpha duetctl create vm 16M --peer-via=ssh
cp "$(root_of alpha)/etc/duet/pair.conf" "$dir"
for name in alpha beta; do
  on_machine $name sh -ec 'cd /etc/duet; cat pair.conf >> vm.conf
    rm pair.conf pair.json host.id'
done
rm "$(root_of gamma)/etc/duet/pair.conf"
cp "$dir/pair.conf" "$(root_of alpha)/etc/duet"

duetctl_at alpha apply --yes || fail "$(cat "$dir/says")"
! grep RETIRE "$dir/says" || fail 'the peer is retired'
cmp {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.conf
jq -e '[.hosts, .retired | length] == [2, 0]' \
  "$(root_of beta)/etc/duet/pair.json"

on_machine beta duetctl switchover vm --to=this
on_machine alpha systemctl stop duet@vm
on_machine beta qemu-io -f raw -c 'write -P 7 0 1M' \
  nbd:unix:/run/duetproxy/vm.sock
on_machine beta systemctl stop duet@vm
refused_at 1 'beta has the only current copy of vm' alpha setup gamma --yes
echo 'the same for a pair without ids'
rm {"$(root_of alpha)","$(root_of beta)"}/etc/duet/{pair.json,host.id}
refused_at 1 'beta has the only current copy of vm' alpha setup gamma --yes
