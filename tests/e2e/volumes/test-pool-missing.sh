#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While the file system of the default pool is not mounted, nothing is written
# to the system disk.  The host reports the problem, and uses the other host's
# copies.  The nodes start when the pool is back.  An upgrade repairs the host
# of an older release.  "make check-disks" has real boots with LVM and ZFS.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

start_sites peer-via=ssh clients=one durability=flush same-host=socket
why='pool default: no file system is mounted at /var/lib/duet on'
take=(take vm --writing --if-needed --records=/root/records.)

# remove_pool HOST: its file system is at /disk afterwards.
remove_pool ()
{
  on_machine "$1" mount --mkdir --bind /var/lib/duet /disk
  on_machine "$1" umount /var/lib/duet
}

# wrote_nothing HOST
wrote_nothing ()
{
  ! find "$(root_of "$1")/var/lib/duet" -mindepth 1 | grep . ||
    fail "$1 has written to its system disk"
}

# In a container, systemd ignores the lines of fstab that begin with /dev.
mount_line='no-such-disk /var/lib/duet ext4 nofail'
set_fstab ()
{
  echo "$1" > "$(root_of beta)/etc/fstab"
  on_machine beta systemctl daemon-reload
}

for name in alpha beta; do
  mount_pool $name /srv/slow 64
done
succeeds alpha pool add slow /srv/slow
succeeds alpha create vm 16M
succeeds alpha create other 16M --pool=slow
io beta vm 'write -P 7 0 1M'
succeeds alpha create moved 16M
io alpha moved 'write -P 9 0 1M'

echo '--- the pool is missing'
on_machine beta systemctl stop duet@{vm,moved}
remove_pool beta
! on_machine beta systemctl start duet@vm || fail 'the node starts'
! on_machine beta timeout 10 /usr/libexec/duet/duet-start node vm \
  2> "$dir/says" || fail 'the node starts without systemd'
says "$why beta"
refused_at 2 "$why beta" beta status vm
succeeds beta list
says "^vm .*does not run: $why beta"
succeeds beta monitor
says "^node down: vm: .*$why beta"
says "^unreadable: beta:/var/lib/duet: $why beta"
succeeds beta pool
says '- *- */var/lib/duet (not mounted)'
refused_at 1 "$why beta" alpha create new 16M
refused_at 1 "$why beta" alpha apply --yes
refused_at 1 "$why beta" beta delete vm --data --yes
no_trace_of new

echo "--- a guest uses the other host's copy, unless that is outdated"
succeeds beta "${take[@]}" --other-host=online --json
says "$why beta"
io beta vm 'read -P 7 0 1M'
io beta vm 'write -P 8 0 1M'
# Only the host that has written last can tell that its copy is current.
refused_at 1 'cannot show' beta take moved --other-host=online --if-needed
io alpha moved 'read 0 4k'
succeeds beta take moved --other-host=online --if-needed
io beta moved 'read -P 9 0 1M'
refused_at 1 'or start alpha' beta "${take[@]}" --other-host=fenced
echo vm > "$(root_of beta)/root/records.beta"
succeeds beta take --refresh --other-host=online --records=/root/records.
refused_at 1 'alpha is outdated' beta "${take[@]}" --other-host=online

echo '--- the upgrade of a host that an older release has set up'
fstab=$(root_of beta)/etc/fstab units=$(root_of beta)/etc/systemd/system
rm -r "$units"/{duet@.service.d,var-lib-duet.mount.wants}
sed -i /^StateDirectory/d "$units/duet@other.service.d/pool.conf"
rm "$units"/srv-slow.mount.wants/*
ln -s /usr/lib/systemd/system/duet@.service \
  "$units/srv-slow.mount.wants/duet@other.service"
others=$'# /dev/pve/duet /var/lib/duet ext4 discard\n/dev/a/duet /a ext4 noauto'
printf '%s\n' "$others" '/dev/pve/duet /var/lib/duet ext4 discard 0 2' \
  > "$fstab"
for _ in 1 2; do
  on_machine beta /usr/libexec/duet/duet-start --after-install 2> "$dir/says"
  says 'is not mounted'
  printf '%s\n' "$others" "/dev/pve/duet /var/lib/duet ext4 \
discard,nofail,x-systemd.device-timeout=60s 0 2" | diff - "$fstab"
done
# fstab returns from a backup, and the monitor runs after the next boot.
cp "$fstab" "$dir/converted"
sed -i 's/,nofail[^ ]*//' "$fstab"
on_machine beta sh -c 'rm -f /run/duet-migrated; duetctl monitor || true'
diff "$dir/converted" "$fstab"
[ "$(ls "$units/srv-slow.mount.wants")" = duet-pool@srv-slow.service ]
refused_at 2 "$why beta" beta status vm
# The nodes of other pools do not need the default pool.
set_fstab "$mount_line"
on_machine beta systemctl restart duet@other
! on_machine beta systemctl is-failed var-lib-duet.mount ||
  fail 'the start of a service has tried to mount the pool'
wrote_nothing beta

echo '--- the pool is back, and is not in fstab, like one of ZFS'
set_fstab ''
on_machine beta mount --bind /disk /var/lib/duet
succeeds beta wait insync vm --timeout=60
cmp "$(root_of alpha)/var/lib/duet/vm.img" "$(root_of beta)/disk/vm.img"
# The start of one node does not start another one through their mount unit.
succeeds beta wait insync moved --timeout=60
set_fstab "$mount_line"
on_machine beta systemctl stop duet@moved
on_machine beta systemctl restart duet@vm
! on_machine beta systemctl is-active duet@moved || fail 'a stopped node starts'

echo '--- the pool is unmounted below two nodes, which then crash'
set_fstab ''
succeeds beta create split 16M --pool=slow
on_machine beta bash -ec '
  systemctl stop duet@split
  mv /srv/slow/duet/split.img.duet /var/lib/duet/split.meta
  echo meta=/var/lib/duet/split.meta >> /etc/duet/split.conf
  /usr/libexec/duet/duet-start --after-install
  systemctl start duet@split
  umount --lazy /var/lib/duet
  systemctl kill --signal=KILL duet@vm duet@split'
# Debian 12 gives up at once, and Debian 13 keeps trying.
for name in vm split; do
  wait_for 20 "on_machine beta systemctl show duet@$name |
    grep -xE 'ActiveState=(inactive|failed)|NRestarts=([3-9]|..)'" ||
    fail "$name was restarted"
done
wrote_nothing beta
on_machine beta mount --bind /disk /var/lib/duet
on_machine beta systemctl start duet-pool@var-lib-duet
succeeds beta wait insync vm --timeout=60
succeeds beta wait insync split --timeout=60

echo '--- a mirror; the monitor notices that its pool has a file system'
succeeds gamma monitor
remove_pool gamma
refused_at 1 "$why" alpha mirror add offsite --to=gamma
wrote_nothing gamma

echo '--- a host that stores its volumes on the system disk'
rm -r "$(root_of gamma)/etc/systemd/system/duet@.service.d"
on_machine gamma /usr/libexec/duet/duet-start --after-install
succeeds gamma monitor
says 'no problems'

echo '--- an older release has booted without ZFS, and has created new files'
# upgrade_after SECONDS: gamma has booted that long ago.
upgrade_after ()
{
  on_machine gamma unshare --time --fork \
    --boottime=$(($1 - $(sed "s/[.].*//" /proc/uptime))) \
    /usr/libexec/duet/duet-start --after-install
}
guard=$(root_of gamma)/etc/systemd/system/duet@.service.d/pool.conf
on_machine gamma bash -ec '
  printf "%s\n" "node=gamma 127.0.0.1" size=1M > /etc/duet/vm.conf
  systemctl enable --quiet duet@vm
  touch -h -d yesterday /etc/systemd/system/multi-user.target.wants/duet@vm.*
  touch /var/lib/duet/vm.img'
born=$(stat -c %W "$(root_of gamma)/var/lib/duet/vm.img")
wait_for 10 "((EPOCHSECONDS > born + 3))"
upgrade_after 0
[ ! -e "$guard" ] || fail 'data from before the boot counts as a missing pool'
upgrade_after $((EPOCHSECONDS - born + 5))
[ -e "$guard" ] || fail 'the missing pool was not noticed'
