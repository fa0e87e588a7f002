#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# boot-host.sh NAME FOLDER NETWORK: runs a test host, with systemd as its PID 1,
# in the network namespace NETWORK.  disks.py and prepare-host.sh create
# FOLDER.
#
# The only child of this process is that PID 1, and both end together.  The host
# is up when it has the file /run/host-is-up.  The host's cgroup is named
# NETWORK too, and the caller removes it.
#
# The host's root file system is an overlay on this machine's, or on
# FOLDER/../base if that exists.  Its changes are stored in FOLDER/upper, on the
# system disk.  /var/lib/duet is the data disk.
# The journal is in FOLDER/journal, where a power cut does not shorten it.
set -euo pipefail
umask 022
name=$1 here=$2 network=$3 root=$2/root

enter_namespaces ()
{
  local cgroup uptime
  cgroup=$(findmnt -t cgroup2 -n -f -o TARGET)/$network
  mkdir -p "$cgroup"
  # Remove the cgroups of the previous boot.
  find "$cgroup" -mindepth 1 -depth -type d -delete
  echo $$ > "$cgroup/cgroup.procs"
  # A node compares the time of the boot with that of its last write, in whole
  # seconds.  No real machine boots within the second of its power cut.
  [ ! -e "$here/cut-at" ] ||
    while ((EPOCHSECONDS < $(< "$here/cut-at") + 2)); do sleep 0.2; done
  IFS=. read -r uptime _ < /proc/uptime
  exec nsenter --net="/run/netns/$network" \
    unshare --mount --uts --ipc --pid --cgroup --time --boottime="-$uptime" \
    --fork --kill-child --propagation private "$0" "$name" "$here" "$network"
}

mount_root ()
{
  local base=$here/../base
  [ -d "$base" ] || base=/
  mount -t overlay overlay "$root" \
    -o "lowerdir=$base,upperdir=$here/upper,workdir=$here/work,xino=on"
  mount -t proc proc "$root/proc"
  # The host must not change the settings of this machine's kernel.
  mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
  mount --bind /proc/sys/net "$root/proc/sys/net"
  mount -t sysfs -o ro sysfs "$root/sys"
  mount -t tmpfs tmpfs "$root/sys/fs/cgroup"
  mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
  mount -t tmpfs -o mode=755 tmpfs "$root/run"
  mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"
}

# systemd mounts a new /proc for nodes and proxies, so their units need the
# mount too.
set_boot_id ()
{
  local unit id=/proc/sys/kernel/random/boot_id
  echo "$(< /proc/sys/kernel/random/uuid)" > "$root/run/boot_id"
  mount --bind "$root/run/boot_id" "$root$id"
  mkdir -p "$root"/run/systemd/system/{duet,duetproxy}@.service.d
  for unit in "$root"/run/systemd/system/*.d; do
    printf '%s\n' '[Service]' "BindReadOnlyPaths=/run/boot_id:$id" \
      > "$unit/boot-id.conf"
  done
}

mount_devices ()
{
  mount -t tmpfs -o mode=755 tmpfs "$root/dev"
  cp -a /dev/{null,zero,full,random,urandom,tty} "$root/dev"
  mknod -m 666 "$root/dev/fuse" c 10 229
  mknod -m 600 "$root/dev/loop-control" c 10 237
  # The disks of all running hosts take loop devices too.
  /usr/bin/python3 -IS -c 'import os, sys
for n in range(256):
    os.mknod(sys.argv[1] + str(n), 0o60600, os.makedev(7, n))' "$root/dev/loop"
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

# "make install" enables this timer.  But it runs only if a test starts it.
enable_monitor ()
{
  local timer=duet-monitor.timer folder=/etc/systemd/system
  [ -e /lib/systemd/system/$timer ] || return 0
  mkdir $folder/timers.target.wants $folder/$timer.d
  ln -s /lib/systemd/system/$timer $folder/timers.target.wants
  printf '%s\n' '[Unit]' ConditionPathExists=/run/host-is-up \
    > $folder/$timer.d/after-boot.conf
}

# Hides the services, mounts and logs of this machine from the host.
# Call only after pivot_root.
first_boot ()
{
  local units=/lib/systemd/system
  rm -rf /etc/systemd/system /etc/systemd/*.conf.d \
    /etc/{fstab,hosts,hostname,machine-id} /var/lib/dbus/machine-id \
    /etc/ssh/sshd_not_to_be_run /usr/sbin/policy-rc.d \
    /var/lib/man-db/auto-update
  find "$units"/*.target.wants /lib/systemd/system-generators ! -type d \
    ! -name 'duet*' ! -name 'systemd-journald*' ! -name dbus.socket \
    ! -name systemd-journal-flush.service ! -name systemd-fstab-generator \
    ! -name systemd-tmpfiles-setup.service -delete
  mkdir -p /etc/systemd/system/multi-user.target.wants
  ln -s $units/ssh.service /etc/systemd/system/multi-user.target.wants
  enable_monitor
  printf '%s\n' '[Journal]' Audit= ReadKMsg=no RateLimitBurst=0 \
    > /etc/systemd/journald.conf
  printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 alpha' '192.0.2.2 beta' \
    '192.0.2.3 gamma' '192.0.2.4 delta' '192.0.2.5 epsilon' > /etc/hosts
  echo "$name" > /etc/hostname
  tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
  # sshd refuses a locked account.
  sed -i 's/^root:[^:]*:/root:*:/' /etc/shadow
  systemd-sysusers
  touch /etc/booted
}

[ $$ = 1 ] || enter_namespaces
mount_root
set_boot_id
mount_devices
bind_folder "$here/home" /root
bind_folder "$here/conf" /etc/duet
bind_folder "$here/disk" /var/lib/duet
bind_folder "$here/journal" /var/log/journal
bind_folder "$here/../pve" /etc/pve
hostname "$name"
ip link set lo up
cd "$root"
pivot_root . .
umount -l .
cd /
[ -e /etc/booted ] || first_boot
# The next power cut must not undo what was written while the host was off.
sync --file-system / /var/lib/duet
exec env -i container=duet-test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
  /lib/systemd/systemd --system --unit=multi-user.target --show-status=no \
  --log-target=journal
