#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands of the README and of docs/operate.md work as written, on two
# fresh machines.  A guest and a mounted file system keep working when the other
# host loses power, and continue there when their own host does.  No port is
# assigned twice.  If one host refuses a volume, the other keeps nothing of it.
# All volumes return after both hosts have lost power.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/counter-functions.sh

[ -z "$SAN" ] || skip 'the installed programs are built without sanitizers'
require_command dpkg-buildpackage dh nbdfuse socat qemu-io qemu-img \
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

# readme_at NAME [SCRIPT]: runs the README's commands for a pair, after the sed
# SCRIPT.  Test hosts have no NBD driver, so "attach" makes a loop device here.
# test-kernel-guide runs that command with a real kernel.
readme_at ()
{
  on_machine "$1" bash -e -c '
    duetctl ()
    {
      [ "$1" = attach ] || { command duetctl "$@" <<< yes; return; }
      mkdir -p /dev/duet
      ln -s "$(command duetctl attach --loop "$2")" "/dev/duet/$2"
    }
    '"$(code_of README.md 'Set up' | sed "s/ gamma$//; ${2:-}")"
}

# append_line TEXT: writes to the file system on alpha.
append_line ()
{
  on_machine alpha sh -c "echo $1 >> /srv/data/log && sync -f /srv/data"
}

after_cut ()
{
  counts alpha vm1
  append_line alone
}

after_return ()
{
  wait_volumes alpha 'all (.healthy)'
  counts beta vm1
}

blocks_of_sections "$dir/volumes" 'operate#Create volumes' \
  'operate#If a host fails' 'operate#Snapshots of several volumes' \
  'operate#Change the settings' operate#Write-back 'operate#Delete a volume'
make_packages
start_new_hosts alpha beta
make_disk "$(root_of alpha)/root/disk.qcow2"

# A port that another program uses on either host is not assigned to a volume.
on_machine beta bash -c 'socat TCP-LISTEN:7103,fork PIPE > /dev/null 2>&1 &'

readme_at alpha
for name in alpha beta; do
  ! on_machine "$name" dpkg -s duet-proxmox &> /dev/null ||
    fail "$name has the plugin for Proxmox VE"
done
counts beta vm1
[ -z "$(on_machine beta dpkg --verify duet-tools nbdkit-plugin-duet |
        grep -v /usr/share/)" ] || fail 'beta has other files than the packages'
on_machine alpha bash -c 'echo http=127.0.0.1:7180 >> /etc/duet/pair.conf
  duetctl apply --yes'
run_blocks "$dir/volumes"
for name in alpha beta; do
  [ "$(volumes "$name" length)" = 4 ] || fail "$(volumes "$name")"
  [ "$(on_machine "$name" bash -c 'grep -hE "port=|^http=" /etc/duet/vm*.conf' |
       sort | uniq -d)" = '' ] || fail 'a port was assigned twice'
done
! on_machine alpha grep -rl 7103 /etc/duet ||
  fail 'a volume got a port that is in use on beta'

# alpha fails.  The file system and the guest continue on beta.
append_line last
use vm2 'write -f -P 99 1G 1M'
cut_power alpha
on_machine beta duetctl take --all --fence
readme_at beta '/^apt-get\|setup\|create\|mkfs/d'
printf '%s\n' alone last | cmp - "$(root_of beta)/srv/data/log"
counts beta vm1
on_machine beta umount /srv/data

# Now both hosts are off.  The volumes return automatically, with their data.
cut_power beta
give_power beta
give_power alpha
use vm2 'read -P 99 1G 1M'
for name in alpha beta; do
  wait_volumes "$name" 'all (.healthy)'
done

# Without ssh, duetctl create prints the command to run on the other host.
cp "$dir/disk.raw" "/proc/${init[alpha]}/root/root/"
said=$(on_machine alpha duetctl create new 16M --from=disk.raw \
         --peer-via=none)
said=$(sed -n 's/^  \(duetctl create new .*\)/\1/p' <<< "$said")
on_machine beta bash -c "$said" || fail "$said"
on_machine alpha duetctl -s /run/duet/new/control wait insync --timeout 60
cmp -n 8M "$hosts_dir/beta/disk/new.img" "$dir/disk.raw" ||
  fail 'the copy on beta differs from the image'

# beta refuses a volume because of a leftover data file.  alpha must then keep
# nothing of that volume.
on_machine beta touch /var/lib/duet/old.img
! on_machine alpha duetctl create old 16M > "$dir/out" 2>&1 ||
  fail 'a volume was created over old data'
grep 'old.img is left' "$dir/out" > /dev/null || fail "$(cat "$dir/out")"
[ ! -e "/proc/${init[alpha]}/root/etc/duet/old.conf" ] ||
  fail 'alpha kept the configuration of the refused volume'
