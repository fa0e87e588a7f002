#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# boot.sh SUITE PACKAGES: a mounted volume survives shutdowns, boots and a power
# cut of its machine.  The machine runs the Debian release SUITE with systemd
# and the packages from the folder PACKAGES.  First the volume is mounted by
# hand, as in docs/by-hand.md, and the machine is shut down.  Then the volume is
# put in /etc/fstab, as in the examples.  The machine is shut down, is booted
# while no node runs, and loses power.  Finally it also runs a node.
#
# The machine is a QEMU guest with its own kernel (boot-functions.sh).  The
# nodes run outside the guest, each on its own host.
. "$(dirname "$0")/lib/functions.sh"
GUEST=${GUEST:-$dir/guest}
[ -e "$GUEST/complete" ] || tests/tools/boot-build.sh "$1" "$2" "$GUEST"
. tests/e2e/lib/boot-functions.sh

SIZE=256M

# ------------------------------------------------------------ the machine

# Checks that no duet unit timed out or was killed before the last boot.
ended_well ()
{
  in_guest "journalctl -b -1 -o short-monotonic -u srv-disk.mount \
    -u duet-attach@disk -u duetproxy@disk -u duet@disk | tail -n 20"
  ! grep -iE 'timed out|killing' <<< "$said" || fail "$said"
}

# Checks that the file system was unmounted cleanly and needs no repair.
was_unmounted ()
{
  dumpe2fs -h "$dir/a.img" > "$dir/ext4" 2>&1
  ! grep -w needs_recovery "$dir/ext4" ||
    fail 'the file system was not unmounted cleanly'
  e2fsck -fn "$dir/a.img" > "$dir/ext4" 2>&1 || fail "$(cat "$dir/ext4")"
}

# ----------------------------------------------------------------- the nodes

start_both ()
{
  start_host_node a arbiter=client insecure=yes
  start_host_node b arbiter=client insecure=yes
}

stop_both ()
{
  wait_insync 60
  stop_node a
  stop_node b
  identical
}

make_machine a b
start_both
wait_insync

# -------------------------------------------------------------- the scenario

# Starts a process that writes to the volume until the guest goes down.
start_writer ()
{
  on_guest '
    mkdir -p /srv/disk/kept
    cp -r /etc /srv/disk/kept
    setsid bash -c "while date +%N >> /srv/disk/log; do :; done" \
      > /dev/null 2>&1 < /dev/null &'
}

switch_on
on_guest '
  printf "%s\n" "node=a 10.77.0.1" "node=b 10.77.0.2" insecure=yes \
    size=256M > /etc/duet/disk.conf
  systemctl enable --now duetproxy@disk.socket duetproxy@disk.service'
on_guest "$(sed -n '/^    duetctl attach/,/^$/s/^    //p' docs/by-hand.md)"
start_writer
shut_down
wait_insync
was_unmounted
say 'mounted as in the guide, and unmounted before the proxy ended'

# Without _netdev systemd unmounts it after the proxy.
switch_on
await 'systemctl is-active duetproxy@disk'
on_guest '
  modprobe nbd
  nbd-client -unix /run/duetproxy/disk.sock /dev/nbd0
  mount /dev/nbd0 /srv/disk'
start_writer
shut_down
wait_insync
was_unmounted
say 'mounted like a local disk, and unmounted before the proxy ended'

switch_on
await 'systemctl is-active duetproxy@disk'
on_guest '
  systemctl enable --now duet-attach@disk
  echo '"'$(grep -o '/dev/duet/.* 0 2$' docs/clients.md)'"' >> /etc/fstab
  systemctl daemon-reload
  mount /srv/disk'
say 'a volume in /etc/fstab'

start_writer
shut_down
stop_both
was_unmounted
say 'unmounted before the proxy ended'

# No node runs, for longer than systemd waits for a device.
switch_on
await 'systemctl is-active multi-user.target'
await '[ "$(cut -d. -f1 /proc/uptime)" -gt 110 ]'
! try_guest 60 'findmnt /srv/disk' || fail 'mounted although no node runs'
ended_well
say 'boots without a node'
start_both
await 'findmnt /srv/disk'
on_guest '
  diff -r --no-dereference -x mtab /etc /srv/disk/kept/etc
  test -s /srv/disk/log'
say 'mounts the volume when the nodes have started'

# The guest replaces node b, and starts without a copy of the data.  Its address
# may be configured late: Debian's installer writes allow-hotplug.
start_writer
on_guest '
  echo b > /etc/hostname
  sed -i -e "s/^auto eth0/allow-hotplug eth0/" -e s/10.77.0.21/10.77.0.2/ \
    /etc/network/interfaces
  systemctl enable duet@disk
  sync
  echo durable > /srv/disk/last
  sync /srv/disk/last'
cut_power
stop_node b
ip -n "$net-b" link set dev eth0 down
switch_on
await 'findmnt /srv/disk'
in_guest 'grep durable /srv/disk/last'
say 'mounted after a power cut'
await 'duetctl wait insync disk --timeout 5'
in_guest 'systemctl --failed --no-legend'
[ -z "$said" ] || fail "$said"
say 'the guest also runs a node'
shut_down
wait_for 60 '[ "$(node_status a .peer.connected)" = false ]'
was_unmounted
say 'that node stops after the file system is unmounted'
