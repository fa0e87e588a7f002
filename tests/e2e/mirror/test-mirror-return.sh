#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A return finds volumes by their ids, takes a guest's new disks along, and
# checks names and free space before it changes anything.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

return=(gamma mirror return offsite --to=alpha --yes)

# id_of VOLUME: prints its id on the pair.
id_of ()
{
  on_machine alpha duetctl status "$1" --json | jq -r .volume
}

start_sites
for name in alpha beta; do
  mount_pool $name /srv/small 32
done
succeeds alpha pool add small /srv/small --peer-via=ssh
succeeds alpha create vm-100-disk-0 16M --pool=small --peer-via=ssh
succeeds alpha create vm1 4M --peer-via=ssh
ids=$(id_of vm-100-disk-0; id_of vm1)
succeeds alpha mirror add offsite --to=gamma
new_state 1
first=$(states vm1 state)
succeeds gamma mirror promote offsite

echo 'both sites report a promoted volume that the pair writes'
refused_at 1 'it is promoted' alpha mirror sync offsite
mirror_is_well alpha gamma
io alpha vm1 'write -P 2 0 64k'
refused_at 1 'it is promoted' alpha mirror sync offsite
for name in alpha gamma; do
  duetctl_at $name monitor || true
  says 'vm1 at offsite.*the source has written it too'
  ! grep 'disk-0.*written' "$dir/says" || fail 'the wrong volume is reported'
done

echo 'volumes are renamed and added at the mirror'
succeeds gamma rename vm1 vm2
for volume in vm1 vm-100-disk-1; do
  succeeds gamma create $volume 4M
done
io gamma vm2 'write -P 3 0 1M'
io gamma vm-100-disk-0 'write -P 4 0 12M'
io gamma vm-100-disk-1 'write -P 5 0 1M'
state_has vm1 "$first" 1

echo 'the name of a volume with other data is refused'
succeeds alpha rename vm-100-disk-0 moved --peer-via=ssh
succeeds alpha create vm-100-disk-1 1M --peer-via=ssh
io alpha vm-100-disk-1 'write -P 6 0 1M'
refused_at 1 'vm-100-disk-1: at the source, another volume' "${return[@]}"
succeeds alpha rename vm-100-disk-1 unrelated --peer-via=ssh

echo 'so is a pool that is too full on the other host'
on_machine beta fallocate -l 24M /srv/small/filler
refused_at 1 'need 12 MiB in the pool small, and beta' "${return[@]}"
io alpha vm1 'read -P 2 0 64k'
io alpha moved 'read -P 0 0 1M'
on_machine beta rm /srv/small/filler

succeeds "${return[@]}"
says 'vm1: left out'
[ "$(id_of vm-100-disk-0; id_of vm2)" = "$ids" ] || fail 'other ids'
io alpha unrelated 'read -P 6 0 1M'
for pair in vm2=3 vm-100-disk-0=4 vm-100-disk-1=5; do
  io beta "${pair%=*}" "read -P ${pair#*=} 0 1M"
  newest_has "${pair%=*}" "read -P ${pair#*=} 0 1M"
done
succeeds alpha mirror verify offsite
state_has vm2 "$first" 1
[ "$(states vm-100-disk-1 copy | sort -u | wc -l)" = 1 ] || fail 'two copies'
mirror_is_well alpha gamma
