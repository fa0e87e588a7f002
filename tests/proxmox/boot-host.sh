#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# boot-host.sh NAME FOLDER: sets up a test host and executes systemd as its
# PID 1.  host.py starts this script in new namespaces.  The host's root file
# system is an overlay on this machine's.  Its changes are stored in FOLDER.
set -euo pipefail
name=$1 here=$2 root=$2/root

mount -t overlay overlay "$root" \
  -o "lowerdir=/,upperdir=$here/upper,workdir=$here/work"
mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t tmpfs tmpfs "$root/sys/fs/cgroup"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
for place in run dev; do
  mount -t tmpfs -o mode=755 tmpfs "$root/$place"
done
mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"
for device in null zero full random urandom tty fuse loop-control; do
  touch "$root/dev/$device"
  mount --bind "/dev/$device" "$root/dev/$device"
done
for n in $(seq 0 31); do
  mknod "$root/dev/loop$n" b 7 "$n"
done
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"

# Both hosts share /etc/pve.  The other folders are private to each host, and
# survive a power failure.
mkdir -p "$root"/{etc/pve,etc/duet,var/lib/duet}
mount --bind "$here/../pve" "$root/etc/pve"
mount --bind "$here/disk" "$root/var/lib/duet"
mount --bind "$here/conf" "$root/etc/duet"
mount --bind "$here/home" "$root/root"

if [ ! -e "$root/etc/booted" ]; then
  units=$root/etc/systemd/system
  rm -rf "$units"/*.wants
  mkdir "$units/multi-user.target.wants"
  ln -s /lib/systemd/system/ssh.service "$units/multi-user.target.wants"
  printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 alpha' '192.0.2.2 beta' \
    > "$root/etc/hosts"
  echo "$name" > "$root/etc/hostname"
  touch "$root/etc/booted"
fi
hostname "$name"
ip link set lo up
cd "$root"
pivot_root . .
umount -l .
exec env -i container=duet-test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
  /lib/systemd/systemd --system --log-target=null --show-status=no
