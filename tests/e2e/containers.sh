#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# containers.sh PACKAGES: Proxmox VE's own pct and vzdump run a privileged and
# an unprivileged container with LXC on duet's NBD devices.  The hosts are two
# virtual machines with Debian 13 and the packages from the folder PACKAGES.
#
# PVE_SRC names a folder with clones of the repositories pve-container,
# pve-manager, pve-storage, pve-common, pve-cluster and pve-guest-common of
# github.com/proxmox.  tests/proxmox/PVE and tests/proxmox/containers replace
# the other modules.
. "$(dirname "$0")/lib/functions.sh"
[ $# -eq 1 ] && [ -d "${PVE_SRC:-}/pve-container" ] &&
  [ -d "$PVE_SRC/pve-manager" ] ||
  fail "usage: PVE_SRC=CLONES $0 PACKAGES; this script's head lists the clones"
GUEST=${GUEST:-$dir/guest}
[ -e "$GUEST/complete" ] || tests/tools/boot-build.sh trixie "$1" "$GUEST" \
  tests/proxmox/containers/guest.sh
. tests/e2e/lib/containers-functions.sh

# ----------------------------------------------------------------- functions

# 100 is privileged, and 101 is unprivileged.
both='100 101'
declare -A root_uid=([100]=0 [101]=100000) sums=()

say ()
{
  echo "$SECONDS s: $*"
}

# task HOST COMMAND: must succeed.  Proxmox VE turns some errors into warnings.
# The only warning that is accepted is $warning.
task ()
{
  try_pve "$@" || fail "$1: $2: $said"
  ! grep -iE 'warn|error|fail|in use|degraded' <<< "$said" |
    grep -vE -e "${warning:-^$}" || fail "$2: $said"
}

# inside HOST ID COMMAND: like "pct exec", which takes longer to load.
inside ()
{
  on "$1" "lxc-attach -n $2 --clear-env -- /bin/sh -ec '$3'"
}

# write_file HOST ID NAME MIB: the container makes the file /data/NAME durable.
write_file ()
{
  inside "$1" "$2" "mkdir -p /data
    head -c $(($4 << 20)) /dev/urandom > /data/$3; sync; sha256sum /data/$3"
  sums[$2/$3]=$said
}

# has_files HOST ID NAME...: the container has exactly these files in /data.
has_files ()
{
  local name
  inside "$1" "$2" 'sha256sum /data/*'
  [ "$said" = "$(for name in "${@:3}"; do echo "${sums[$2/$name]}"; done)" ] ||
    fail "container $2 should have the files ${*:3}: $said"
}

# runs_on_duet HOST ID: the container's root is its volume's NBD device, and its
# files have the owner that the container's kind requires.
runs_on_duet ()
{
  on "$1" "pid=\$(lxc-info -n $2 -pH)
    device=\$(findmnt -N \$pid -n -o SOURCE /)
    stat -c %u /proc/\$pid/root/data
    cat /sys/block/\${device#/dev/}/backend"
  [[ $said == "${root_uid[$2]}"$'\n'"duet/vm-$2-disk-"? ]] || fail "$2: $said"
}

# has_devices HOST COUNT
has_devices ()
{
  on "$1" 'find /sys/block/*/ -maxdepth 2 -name backend -o -name backing_file'
  [ "$(wc -w <<< "$said")" = "$2" ] || fail "$1 should have $2 devices: $said"
}

# move_guests FROM TO: as the cluster does after fencing.
move_guests ()
{
  mv "$pve/nodes/$1"/lxc/*.conf "$pve/nodes/$2/lxc"
}

await_two_copies ()
{
  on "$1" 'for disk in /etc/duet/vm-*.conf; do
    duetctl wait insync "$(basename "$disk" .conf)" --timeout 600; done'
}

# --------------------------------------------------------------------- steps

create_and_start ()
{
  task alpha "pct create $1 /root/busybox.tar.gz --ostype unmanaged \
    --arch amd64 --rootfs duet:0.015625 --unprivileged $(($1 == 101))"
  task alpha "pct start $1"
  write_file alpha "$1" a 1
  runs_on_duet alpha "$1"
}

roll_back ()
{
  task alpha "pct snapshot $1 first"
  write_file alpha "$1" dropped 1
  task alpha "pct rollback $1 first --start"
  has_files alpha "$1" a
}

# The file /large does not fit on the old disk of 16 MiB.
enlarge ()
{
  task alpha "pct resize $1 rootfs 48M"
  inside alpha "$1" 'head -c 17000000 /dev/zero > /large; sync; rm /large'
  write_file alpha "$1" b 1
}

back_up_running ()
{
  task alpha "vzdump $both --mode snapshot --dumpdir /var/tmp"
  [[ $said == *'create storage snapshot'* ]] || fail "$said"
  has_devices alpha 2
}

fail_over ()
{
  local id
  for id in $both; do
    write_file alpha "$id" c 1
  done
  cut_power alpha
  # Fencing takes minutes, so the nodes notice the failure before the cluster.
  on beta 'for disk in vm-{100,101}-disk-0; do
    until duetctl status $disk --json | grep "\"connected\": *false"; do
      sleep 2
    done
  done'
  cluster_sees alpha offline
  move_guests alpha beta
  for id in $both; do
    warning='is degraded|with 1 warning' task beta "pct start $id"
    runs_on_duet beta "$id"
    has_files beta "$id" a b c
    write_file beta "$id" d 1
  done
}

return_to_two_copies ()
{
  power_on alpha
  await_boot alpha
  cluster_sees alpha online
  await_two_copies alpha
}

back_up_stopped ()
{
  local id
  for id in $both; do
    task beta "pct shutdown $id --timeout 600"
  done
  has_devices beta 0
  task beta "vzdump $both --mode stop --dumpdir /var/tmp"
  has_devices beta 2
}

# restore ID ARCHIVE FILE...: the restore deletes the container's old disk, of
# which beta still has a device.
restore ()
{
  task alpha "pct restore $1 $2 --force --storage duet --start"
  runs_on_duet alpha "$1"
  has_files alpha "$1" "${@:3}"
}

restore_both ()
{
  move_guests beta alpha
  keep_ssh_open
  on alpha 'scp -q -o HostKeyAlias=beta \
    -o UserKnownHostsFile=/etc/pve/nodes/beta/ssh_known_hosts \
    "beta:/var/tmp/*-101-*.tar" vzdump-lxc-101-stopped.tar'
  restore 100 '/var/tmp/*-100-*.tar' a b
  restore 101 /root/vzdump-lxc-101-stopped.tar a b c d
  has_devices beta 0
}

destroy_both ()
{
  local id name
  for id in $both; do
    task alpha "pct destroy $id --force"
  done
  for name in alpha beta; do
    has_devices "$name" 0
    on "$name" "find /etc/duet /var/lib/duet /dev -name 'vm-*'"
    [ -z "$said" ] || fail "$name still has: $said"
  done
}

# ---------------------------------------------------------------------- main

start_cluster
say 'two hosts have the storage'
for id in $both; do
  create_and_start "$id"
  say "$id is created, runs and writes"
  roll_back "$id"
  say "$id is rolled back to its snapshot"
  enlarge "$id"
  say "$id is enlarged while it runs"
done
back_up_running
say 'both are backed up while they run'
fail_over
say 'both run on the other host after a power cut, with all synced files'
return_to_two_copies
back_up_stopped
say 'both are backed up while they are stopped'
restore_both
say 'both are restored on the first host'
destroy_both
say 'both are destroyed'
