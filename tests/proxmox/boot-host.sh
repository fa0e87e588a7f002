#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# boot-host.sh NAME FOLDER NETWORK: runs a test host, with systemd as its PID 1,
# in the network namespace NETWORK.  prepare-host.sh creates FOLDER.
#
# The only child of this process is that PID 1, and both end together.  The host
# is up when it has the file /run/host-is-up.  The host's cgroup is named
# NETWORK too, and the caller removes it.
#
# The host's root file system is an overlay on this machine's.  Its changes are
# stored in FOLDER/upper, and survive a power failure.
set -euo pipefail
umask 022
name=$1 here=$2 network=$3 root=$2/root

enter_namespaces ()
{
  local cgroup
  cgroup=$(findmnt -t cgroup2 -n -f -o TARGET)/$network
  mkdir -p "$cgroup"
  # Remove the cgroups of the previous boot.
  find "$cgroup" -mindepth 1 -depth -type d -delete
  echo $$ > "$cgroup/cgroup.procs"
  exec nsenter --net="/run/netns/$network" \
    unshare --mount --uts --ipc --pid --cgroup --fork --kill-child \
    --propagation private "$0" "$name" "$here" "$network"
}

mount_root ()
{
  # Without "volatile", each power cut would sync this machine's file system.
  rm -rf "$here/work/work"
  mount -t overlay overlay "$root" \
    -o "lowerdir=/,upperdir=$here/upper,workdir=$here/work,volatile"
  mount -t proc proc "$root/proc"
  # The host must not change the settings of this machine's kernel.
  mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
  mount --bind /proc/sys/net "$root/proc/sys/net"
  mount -t sysfs -o ro sysfs "$root/sys"
  mount -t tmpfs tmpfs "$root/sys/fs/cgroup"
  mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
  mount -t tmpfs -o mode=755 tmpfs "$root/run"
  cat /proc/sys/kernel/random/uuid > "$root/run/boot_id"
  mount --bind "$root/run/boot_id" "$root/proc/sys/kernel/random/boot_id"
  mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"
}

mount_devices ()
{
  local n
  mount -t tmpfs -o mode=755 tmpfs "$root/dev"
  cp -a /dev/{null,zero,full,random,urandom,tty} "$root/dev"
  mknod -m 666 "$root/dev/fuse" c 10 229
  mknod -m 600 "$root/dev/loop-control" c 10 237
  for n in {0..31}; do
    mknod -m 600 "$root/dev/loop$n" b 7 "$n"
  done
  mkdir "$root/dev/pts" "$root/dev/shm"
  mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
  ln -s pts/ptmx "$root/dev/ptmx"
  ln -s /proc/self/fd "$root/dev/fd"
}

# bind_folder SOURCE PATH: if SOURCE exists, the host sees it as PATH.
bind_folder ()
{
  [ ! -d "$1" ] || mount --bind -o X-mount.mkdir "$1" "$root$2"
}

# Hides the services, mounts and logs of this machine from the host.
# Call only after pivot_root.
first_boot ()
{
  local units=/lib/systemd/system
  rm -rf /etc/systemd/system /etc/systemd/*.conf.d /var/log/journal \
    /etc/{fstab,hosts,hostname,machine-id} /var/lib/dbus/machine-id \
    /etc/ssh/sshd_not_to_be_run /usr/sbin/policy-rc.d \
    /var/lib/man-db/auto-update
  find "$units"/*.target.wants /lib/systemd/system-generators ! -type d \
    ! -name 'duet*' ! -name 'systemd-journald*' ! -name dbus.socket \
    ! -name systemd-journal-flush.service ! -name systemd-fstab-generator \
    ! -name systemd-tmpfiles-setup.service -delete
  mkdir -p /etc/systemd/system/multi-user.target.wants /var/log/journal
  ln -s $units/ssh.service /etc/systemd/system/multi-user.target.wants
  printf '%s\n' '[Journal]' Audit= ReadKMsg=no RateLimitBurst=0 \
    > /etc/systemd/journald.conf
  printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 alpha' '192.0.2.2 beta' \
    '192.0.2.3 gamma' > /etc/hosts
  echo "$name" > /etc/hostname
  tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
  # sshd refuses a locked account.
  sed -i 's/^root:[^:]*:/root:*:/' /etc/shadow
  systemd-sysusers
  touch /etc/booted
}

[ $$ = 1 ] || enter_namespaces
mount_root
mount_devices
bind_folder "$here/home" /root
bind_folder "$here/conf" /etc/duet
bind_folder "$here/disk" /var/lib/duet
bind_folder "$here/../pve" /etc/pve
hostname "$name"
ip link set lo up
cd "$root"
pivot_root . .
umount -l .
cd /
[ -e /etc/booted ] || first_boot
exec env -i container=duet-test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
  /lib/systemd/systemd --system --unit=multi-user.target --show-status=no \
  --log-target=journal
