#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# collect.sh: prints the facts of one host for "duetctl report".  duetctl
# contains this script, because the host may have an older duet.  A line with
# the marker in $1 and a file name begins each part.
#
# The script prints no file with keys, and no comment of a setting.  As a second
# guard, it drops each line that contains one of the host's keys.
set -u
shopt -s nullglob
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin SYSTEMD_PAGER=
marker=$1
folder=${DUET_CONF_DIR:-/etc/duet}

# part FILE COMMAND...: a command that is not installed has no part.
part ()
{
  type "$2" > /dev/null 2>&1 || return 0
  echo "$marker $1"
  if [ "$(type -t "$2")" = function ]; then
    "${@:2}"
  else
    timeout -k 2 20 "${@:2}"
  fi < /dev/null 2>&1 || [[ $1 = *.json ]] || echo "(exit status $?)"
  echo
}

# show COMMAND...: prints the command, and its output.
show ()
{
  type "$1" > /dev/null 2>&1 || return 0
  echo "\$ $*"
  timeout -k 2 20 "$@"
  echo
}

versions ()
{
  show duetctl --version
  show uname -a
  show cat /etc/os-release
  show pveversion
  show dpkg-query -W '*duet*' '*nbd*' 'etcd*' '*qemu*' 'zfs*' systemd
  show date -u
  show uptime
  show free -m
  show timedatectl show
}

settings ()
{
  local file
  for file in "$folder"/*.conf "$folder"/monitor.rc; do
    [ ! -f "$file" ] || { echo "== $file"; sed 's/#.*//; /^\s*$/d' "$file"; }
  done
  show ls -l "$folder"
}

statuses ()
{
  local file
  for file in "$folder"/*.conf; do
    file=${file##*/}
    [ ! -S "/run/duet/${file%.conf}/control" ] ||
      timeout 3 duetctl -s "/run/duet/${file%.conf}/control" status --json
  done
}

disks ()
{
  show lsblk -o NAME,TYPE,SIZE,ROTA,FSTYPE,MODEL,MOUNTPOINT
  show findmnt -l -t ext4,xfs,btrfs,zfs,nfs,nfs4 -o TARGET,SOURCE,FSTYPE,OPTIONS
  show df -hl -x tmpfs -x devtmpfs
  show zpool status
  show zfs list -o name,used,avail,recordsize,sync,mountpoint
  show lvs -a
  show cat /proc/diskstats
}

networks ()
{
  show ip -br address
  show ip -s link
  show ip route
  show ip -6 route
  show ss -tin
}

# Prints the long words of all files with keys, one in each line.
list_keys ()
{
  {
    find "$folder" /etc/duet-* -type f \( -name '*.psk' -o -name '*key*' \)
    sed -n 's/^[a-z-]*\(psk\|key\|psk-file\) *= *//p' "$folder"/*.conf /dev/null
  } 2> /dev/null | while IFS= read -r file; do
    grep -Eoh '[A-Za-z0-9+/]{20,}' "$file" 2> /dev/null
  done
}

collect ()
{
  part versions.txt versions
  part settings.txt settings
  [ ! -f "$folder/pair.json" ] || part hosts.json cat "$folder/pair.json"
  [ ! -f "$folder/cluster.json" ] || part record.json cat "$folder/cluster.json"
  [ ! -f /run/duet-world.json ] || part view.json cat /run/duet-world.json
  part list.json duetctl list --json --peer-via=none
  part nodes.txt statuses
  part units.txt systemctl list-units --all 'duet*' 'etcd*'
  # With --since, systemd before 254 would print the first lines.
  part journal.txt journalctl -q -o short-iso-precise -n 20000 -u 'duet*'
  part kernel.txt journalctl -q -o short-iso-precise -n 2000 \
    -p warning _TRANSPORT=kernel
  part disks.txt disks
  part networks.txt networks
}

collect | { grep -avF -f <(list_keys) || true; }
