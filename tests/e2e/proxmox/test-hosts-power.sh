#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A power cut of a test host keeps what was synced and drops the rest, on both
# disks.  After each boot, the node and the proxy see a new boot id.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

file_system=ext4 start_these_hosts alpha
file_system=xfs start_these_hosts beta
duetctl_at alpha create disk 16M --peer-via=ssh || fail "$(cat "$dir/says")"
sync_disks alpha beta

# check_boot_id HOST: the id must differ from all earlier ones.
check_boot_id ()
{
  local unit process id file=/proc/sys/kernel/random/boot_id
  id=$(on_machine "$1" cat $file)
  ! grep -F "$id" "$dir/ids" || fail "$1 has an old boot id"
  echo "$id" >> "$dir/ids"
  for unit in duet duetproxy; do
    on_machine "$1" systemctl start $unit@disk
    process=$(on_machine "$1" systemctl show -P MainPID $unit@disk)
    [ "$(on_machine "$1" cat "/proc/$process/root$file")" = "$id" ] ||
      fail "$unit on $1 sees another boot id"
  done
}

cat /proc/sys/kernel/random/boot_id > "$dir/ids"
for name in alpha beta; do
  check_boot_id $name
done
# A sync by a node would commit the changes below too.
for name in alpha beta; do
  on_machine $name systemctl stop duetproxy@disk.{socket,service} duet@disk
done

folders=(/etc /root /var/lib/duet)
for name in alpha beta; do
  on_machine $name bash -e -c 'for folder; do
      echo synced > $folder/probe
      sync $folder/probe $folder
    done
    for folder; do
      echo unsynced | dd of=$folder/probe conv=notrunc status=none
      ln -s probe $folder/link
    done' - "${folders[@]}"
done
cut_at=$EPOCHSECONDS
cut_power alpha beta

for name in alpha beta; do
  give_power $name
  for folder in "${folders[@]}"; do
    found=$(on_machine $name cat "$folder/probe")
    [ "$found" = synced ] || fail "$folder/probe on $name contains '$found'"
    on_machine $name test ! -L "$folder/link" ||
      fail "$name still has $folder/link"
  done
  check_boot_id $name
  uptime=$(nsenter --target "${init[$name]}" --time cat /proc/uptime)
  ((EPOCHSECONDS - ${uptime%%.*} > cut_at)) ||
    fail "$name has been up since before the cut"
done

# A file system that disks.py has not made must keep working.
other=$dir/other
mkdir -p "$other/system"
mount --bind "$hosts_dir/alpha/disk" "$other/system"
before_kills "umount '$other/system'"
! KEEP='' tests/proxmox/disks.py remove "$other" 2> "$dir/says" &&
  grep -q 'is not the disk of a test host' "$dir/says" ||
  fail "a foreign file system is not refused: $(cat "$dir/says")"
on_machine alpha touch /var/lib/duet/probe
