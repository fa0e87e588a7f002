#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cluster whose pools are 70 % full is lost.  Its guests run at the mirror,
# and return to a new cluster of the same size with the commands of the manual.
# No host has room for all volumes.  Afterwards, both copies have each byte.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
require_command nbdcopy

cluster=(alpha beta delta)
declare -A mib=([vm-1-disk-0]=24 [vm-1-disk-1]=11 [vm-2-disk-0]=35 [data]=35)
declare -A place=([vm-1-disk-0]='alpha,beta' [vm-1-disk-1]='alpha,beta'
  [vm-2-disk-0]='beta,delta' [data]='alpha,delta')

# fill HOST VOLUME MIB: writes random data to the beginning of the volume, and
# to the same place in the file of its expected content.
fill ()
{
  head -c "$3M" /dev/urandom > "$dir/random"
  nbdcopy --flush "$dir/random" "$(uri "$1" "$2")"
  dd if="$dir/random" of="$dir/$2.expected" conv=notrunc status=none
}

set_up_cluster ()
{
  local name
  succeeds alpha setup beta delta --yes
  for name in "${cluster[@]}"; do
    mount_pool "$name" /srv/small 100
  done
  succeeds alpha pool add small /srv/small
}

pools_are_full ()
{
  local name percent
  for name in "${cluster[@]}"; do
    percent=$(on_machine "$name" df --output=pcent /srv/small | tr -dc 0-9)
    echo "$name: $percent % of the pool are used"
    ((percent >= 70)) || fail "the pool of $name is too empty"
  done
}

# reinstall HOST: both disks are new.
reinstall ()
{
  tests/proxmox/disks.py remove "$hosts_dir/$1"
  rm -rf "${hosts_dir:?}/$1"
  tests/proxmox/disks.py create "$hosts_dir/$1" 65536 ext4
  for step in create trust install; do
    tests/proxmox/prepare-host.sh $step "$hosts_dir/$1"
  done
  echo "$1" > "$hosts_dir/$1/upper/name-of-machine"
  give_power "$1"
  on_machine "$1" rm /etc/duet/pair.conf
}

start_blank_hosts alpha beta gamma delta
set_up_cluster
for name in "${!mib[@]}"; do
  succeeds alpha create "$name" "${mib[$name]}M" --pool=small \
    --to="${place[$name]}"
  fill alpha "$name" "${mib[$name]}"
done
pools_are_full
succeeds alpha mirror add offsite --to=gamma
succeeds alpha mirror sync offsite

echo 'The cluster is lost'
cut_power "${cluster[@]}"
as_documented mirror gamma 'duetctl mirror promote offsite'
for name in "${!mib[@]}"; do
  fill gamma "$name" 2
done

echo 'A new cluster has too little room'
for name in "${cluster[@]}"; do
  reinstall "$name"
done
set_up_cluster
on_machine delta fallocate -l 95M /srv/small/filler
refused_at 1 'on two hosts of the pool small' \
  gamma mirror return offsite --to=alpha --yes
[ -z "$(find "$(root_of alpha)/etc/duet" -name 'vm-*' -o -name 'data.*')" ] ||
  fail 'the refused command has created a volume'
on_machine delta rm /srv/small/filler

echo 'The return'
as_documented mirror gamma 'duetctl mirror return offsite --to=alpha --yes'
pools_are_full
for name in "${!mib[@]}"; do
  is_on "$name" "$(hosts_of alpha "$name")"
  nbdcopy "$(uri beta "$name")" - | cmp - "$dir/$name.expected"
  succeeds alpha verify "$name"
done
[ "$(hosts_of alpha vm-1-disk-0)" = "$(hosts_of alpha vm-1-disk-1)" ] ||
  fail 'the disks of a guest are on different hosts'
succeeds alpha mirror add offsite --to=gamma
succeeds alpha mirror sync offsite
