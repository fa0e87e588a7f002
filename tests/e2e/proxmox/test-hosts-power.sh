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
folders=(/etc /root /var/lib/duet)

# Leaves a synced file, an unsynced write and an unsynced link in each folder.
write_probes ()
{
  local name
  # A sync by a node would commit the changes below too.
  for name in alpha beta; do
    on_machine $name systemctl stop duetproxy@disk.{socket,service} duet@disk
  done
  for name in alpha beta; do
    on_machine $name bash -e -c 'for folder; do
        rm -f $folder/link
        echo old > $folder/probe
        sync $folder/probe $folder
      done
      for folder; do
        echo new | dd of=$folder/probe conv=notrunc status=none
        ln -s probe $folder/link
      done' - "${folders[@]}"
  done
}

# check_probes HOST: adds the unsynced changes that have survived to $kept.
check_probes ()
{
  local folder found
  for folder in "${folders[@]}"; do
    found=$(on_machine "$1" cat "$folder/probe")
    case $found in
      old) ;;
      new) kept+=" $1:$folder/probe" ;;
      *) fail "$folder/probe on $1 contains '$found'" ;;
    esac
    on_machine "$1" test ! -L "$folder/link" || kept+=" $1:$folder/link"
  done
}

# The kernel may write unsynced changes at any time: to free memory, for another
# program's sync, or at XFS's timer.  So each cut must keep what was synced, but
# only one of them must drop all the rest.
for round in 1 2 3; do
  write_probes
  cut_at=$EPOCHSECONDS kept=
  cut_power alpha beta
  for name in alpha beta; do
    give_power $name
    check_probes $name
    check_boot_id $name
    uptime=$(nsenter --target "${init[$name]}" --time cat /proc/uptime)
    ((EPOCHSECONDS - ${uptime%%.*} > cut_at)) ||
      fail "$name has been up since before the cut"
  done
  [ -n "$kept" ] || break
  echo "cut $round has kept:$kept"
done
[ -z "$kept" ] || fail 'each cut has kept unsynced changes'

# A file system that disks.py has not made must keep working.
other=$dir/other
mkdir -p "$other/system"
mount --bind "$hosts_dir/alpha/disk" "$other/system"
before_kills "umount '$other/system'"
! KEEP='' tests/proxmox/disks.py remove "$other" 2> "$dir/says" &&
  grep -q 'is not the disk of a test host' "$dir/says" ||
  fail "a foreign file system is not refused: $(cat "$dir/says")"
on_machine alpha touch /var/lib/duet/probe
