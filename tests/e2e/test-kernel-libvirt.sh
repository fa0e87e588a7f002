#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands in docs/libvirt.md work as written.  A libvirt guest on a volume
# is started, and is live-migrated between two hosts while it writes.  The
# migration also works if a node dies during it.  If the guest's host dies, the
# guest can be started on the other host.  A proxy exits when its guest has
# migrated away.
. "$(dirname "$0")/functions.sh"
. tests/e2e/guide-functions.sh
. tests/e2e/counter-functions.sh

[ -z "$SAN" ] || skip 'the installed programs are built without sanitizers'
require_command libvirtd virsh qemu-system-x86_64 qemu-img socat \
  systemd-sysusers

# proxy_has_ended MACHINE
proxy_has_ended ()
{
  local mark=/proc/${init[$1]}/root/run/stand-in/duetproxy@vm1.service
  wait_for 20 "[ ! -e '$mark' ]" || fail "the proxy on $1 has not ended"
}

# Starts Debian's libvirt without systemd, AppArmor and cgroups.  socat forwards
# qemu+ssh:// connections to it, so that no ssh keys are needed.
start_libvirt ()
{
  on_machine "$1" bash -e -c '
    mount -t sysfs sysfs /sys
    socat TCP-LISTEN:23,fork,reuseaddr \
      UNIX-CONNECT:/run/libvirt/libvirt-sock > /dev/null 2>&1 &
    libvirtd -d'
}

after_cut () { :; }

after_return ()
{
  start_libvirt alpha
  wait_for 60 'on_machine beta duetctl wait insync vm1 --timeout=1' ||
    fail "$(on_machine beta duetctl list)"
  counts alpha vm1
}

blocks_of docs/libvirt.md "$dir/libvirt"
make_machines alpha beta
for name in alpha beta; do
  make BUILD="$BUILD" DESTDIR="$hosts_dir/$name/new" prefix=/usr \
    docdir=/usr/share/doc/nbdkit-plugin-duet install \
    > "$dir/install.out" 2>&1 || fail "$(tail "$dir/install.out")"
  cp -r "$hosts_dir/$name/new/." "/proc/${init[$name]}/root/"
  cp tests/tools/stand-in-ssh.sh "/proc/${init[$name]}/root/usr/local/bin/sshd"
  cp tests/tools/stand-in-ssh.sh "/proc/${init[$name]}/root/usr/local/bin/ssh"
  on_machine "$name" bash -e -c '
    systemd-sysusers
    useradd --system --user-group --home-dir /var/lib/libvirt libvirt-qemu
    install -d -g duet /etc/duet
    printf "%s\n" "node=alpha 192.0.2.1" "node=beta 192.0.2.2" insecure=yes \
      > /etc/duet/pair.conf
    printf "%s\n" "127.0.0.1 localhost" "192.0.2.1 alpha" "192.0.2.2 beta" \
      > /etc/hosts
    mkdir -p /etc/libvirt /var/log/libvirt/qemu
    printf "%s\n" "security_driver = \"none\"" "namespaces = []" \
      "cgroup_controllers = []" "stdio_handler = \"file\"" \
      > /etc/libvirt/qemu.conf
    socat -t 300 TCP-LISTEN:22,fork,reuseaddr EXEC:/usr/local/bin/sshd \
      > /dev/null 2>&1 &'
done
make_disk "/proc/${init[alpha]}/root/root/disk.qcow2"

# Run each command block of the document, and check its effect.
for block in "$dir"/libvirt/???; do
  mkdir "$block.only"
  mv "$block" "$block.at" "$block.only"
  run_blocks "$block.only"
  case $(cat "$block.only/${block##*/}") in
    *hooks*)
      start_libvirt alpha
      start_libvirt beta
      ;;
    *'virsh define'*) counts alpha vm1 ;;
    *//beta/system*)
      counts alpha vm1
      proxy_has_ended alpha
      ;;
    *//alpha/system*)
      counts alpha vm1
      proxy_has_ended beta
      ;;
    *'virsh start'*) counts beta vm1 ;;
  esac
done

# Migrate back to alpha, and kill the primary during the migration.
on_machine beta virsh migrate --live --persistent vm1 qemu+ssh://alpha/system \
  > "$dir/move.out" 2>&1 &
move=$!
tracked+=("$move")
on_machine beta bash -c 'kill -KILL "$(cat /run/stand-in/duet@vm1.service)"'
wait "$move" || fail "$(cat "$dir/move.out")"
counts alpha vm1
on_machine beta systemctl start duet@vm1
on_machine alpha duetctl wait insync vm1 --timeout=60
