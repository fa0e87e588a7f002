#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands in docs/volumes.md work as written.  On two fresh machines, ten
# commands create ten volumes.  Five of them are the disks of running virtual
# machines.  All ten keep working when one host loses power.  No port is
# assigned twice.  If one host refuses a volume, the other keeps nothing of it.
# All volumes return after both hosts have lost power.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/guide-functions.sh
. tests/e2e/lib/counter-functions.sh

[ -z "$SAN" ] || skip 'the installed programs are built without sanitizers'
require_command dpkg-buildpackage dh psktool socat qemu-io qemu-img \
  qemu-system-x86_64

# volumes NAME [FILTER]: prints duetctl list --json of host NAME, through jq.
volumes ()
{
  on_machine "$1" duetctl list --json | jq -r "${2:-.}"
}

# wait_volumes NAME FILTER: waits until FILTER is true for that list.
wait_volumes ()
{
  local at=$1 filter=$2
  wait_for 60 '[ "$(volumes "$at" "$filter")" = true ]' ||
    fail "$filter: $(on_machine "$at" duetctl list)"
}

# use VOLUME COMMAND: runs the qemu-io COMMAND on VOLUME, through alpha's proxy.
use ()
{
  timeout 60 qemu-io -f raw -c "$2" \
    "nbd+unix:///?socket=/proc/${init[alpha]}/root/run/duetproxy/$1.sock" \
    > "$dir/out" 2>&1 || fail "$1: $2: $(cat "$dir/out")"
  ! grep -i 'fail\|error' "$dir/out" || fail "$1: $2"
}

after_cut ()
{
  local n
  counts alpha vm1 vm2 vm3 vm4 vm5
  for n in 6 7 8 9 10; do
    use "vm$n" 'write -P 7 1M 4k'
  done
  wait_volumes alpha 'length == 10 and
    all (.state == "solo" and .served_by == "alpha")'
}

after_return ()
{
  wait_volumes alpha 'all (.healthy)'
  counts alpha vm1 vm2 vm3 vm4 vm5
}

blocks_of docs/volumes.md "$dir/volumes"
copy_sources
make_machines alpha beta
make_scp
make_disk "/proc/${init[alpha]}/root/root/disk.qcow2"

# A port that another program uses on either host is not assigned to a volume.
on_machine beta bash -c 'socat TCP-LISTEN:7103,fork PIPE > /dev/null 2>&1 &'

run_blocks "$dir/volumes"
for name in alpha beta; do
  [ "$(volumes "$name" length)" = 9 ] || fail "$(volumes "$name")"
  [ "$(on_machine "$name" bash -c 'grep -hE "port=|^http=" /etc/duet/vm*.conf' |
       sort | uniq -d)" = '' ] || fail 'a port was assigned twice'
done
! on_machine alpha grep -rl 7103 /etc/duet ||
  fail 'a volume got a port that is in use on beta'

# Both hosts lose power.  The volumes return automatically, with their data.
use vm1 'write -P 99 1G 1M'
cut_power alpha
cut_power beta
give_power beta
give_power alpha
use vm1 'read -P 99 1G 1M'
for name in alpha beta; do
  wait_volumes "$name" 'all (.healthy)'
done

# Without ssh, duetctl create prints the command to run on the other host.
cp "$dir/disk.raw" "/proc/${init[alpha]}/root/root/"
said=$(on_machine alpha duetctl create new 16M --from=disk.raw)
said=$(sed -n 's/^  \(duetctl create new .*\)/\1/p' <<< "$said")
on_machine beta bash -c "$said" || fail "$said"
on_machine alpha duetctl -s /run/duet/new/control wait insync --timeout 60
cmp -n 8M "$hosts_dir/beta/disk/new.img" "$dir/disk.raw" ||
  fail 'the copy on beta differs from the image'

# beta refuses a volume because of a leftover data file.  alpha must then keep
# nothing of that volume.
on_machine beta touch /var/lib/duet/old.img
! on_machine alpha duetctl create old 16M --peer-via=ssh > "$dir/out" 2>&1 ||
  fail 'a volume was created over old data'
grep 'old.img is left' "$dir/out" > /dev/null || fail "$(cat "$dir/out")"
[ ! -e "/proc/${init[alpha]}/root/etc/duet/old.conf" ] ||
  fail 'alpha kept the configuration of the refused volume'
