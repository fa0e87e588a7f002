#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands in docs/clients.md work as written.  A libvirt guest on a volume
# is started, and is live-migrated between two hosts while it writes.  The
# migration also works if a node dies during it, after a cancelled one, and
# beside the hook that users of 0.8 have copied to /etc.  If the guest's host
# dies, the guest can be started on the other host.  A proxy exits when its
# guest has migrated away.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh
. tests/e2e/lib/counter-functions.sh
. tests/e2e/lib/release-functions.sh

[ -z "$SAN" ] || skip 'the installed programs are built without sanitizers'
require_command libvirtd virsh qemu-system-x86_64 qemu-img

# proxy_has_ended MACHINE
proxy_has_ended ()
{
  wait_for 20 "! on_machine $1 systemctl is-active duetproxy@vm1.service" ||
    fail "the proxy on $1 has not ended"
}

# Starts Debian's libvirt without AppArmor and cgroups.
start_libvirt ()
{
  on_machine "$1" libvirtd -d
}

after_cut () { :; }

after_return ()
{
  start_libvirt alpha
  wait_for 60 'on_machine beta duetctl wait insync vm1 --timeout=1' ||
    fail "$(on_machine beta duetctl list)"
  counts alpha vm1
}

blocks_of_sections "$dir/libvirt" clients#libvirt
start_hosts peer-via=ssh
for name in alpha beta; do
  on_machine "$name" bash -e -c '
    id libvirt-qemu ||
      useradd --system --user-group --home-dir /var/lib/libvirt libvirt-qemu
    mkdir -p /etc/libvirt /var/log/libvirt/qemu
    printf "%s\n" "security_driver = \"none\"" "namespaces = []" \
      "cgroup_controllers = []" "stdio_handler = \"file\"" \
      > /etc/libvirt/qemu.conf'
done
make_disk "/proc/${init[alpha]}/root/root/disk.qcow2"

# Run each command block of the document, and check its effect.
for block in "$dir"/libvirt/???; do
  mkdir "$block.only"
  mv "$block" "$block.at" "$block.only"
  run_blocks "$block.only"
  case $(cat "$block.only/${block##*/}") in
    *SocketGroup*)
      sync_disks alpha beta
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

# A migration is cancelled while QEMU runs on both hosts.  The guest keeps its
# volume.
delay=$(root_of alpha)/etc/libvirt/hooks/qemu.d/wait
install /dev/stdin "$delay" << 'END'
#!/bin/sh
[ "$2" != started ] || touch /run/waits
while [ -e /run/waits ]; do sleep 0.1; done
END
on_machine beta virsh migrate --live vm1 qemu+ssh://alpha/system \
  > "$dir/move.out" 2>&1 &
move=$!
tracked+=("$move")
wait_for 60 'on_machine alpha test -e /run/waits' ||
  fail "$(cat "$dir/move.out")"
on_machine beta virsh domjobabort vm1
rm "$delay"
on_machine alpha rm /run/waits
! wait "$move" && grep canceled "$dir/move.out" || fail "$(cat "$dir/move.out")"
counts beta vm1
proxy_has_ended alpha

# A migration fails, because the destination cannot be reached.
! on_machine beta virsh migrate --live vm1 qemu+ssh://alpha/system \
  --listen-address 127.0.0.1 2> "$dir/out" && grep refused "$dir/out" ||
  fail "$(cat "$dir/out")"
counts beta vm1
proxy_has_ended alpha

# The guest does not start a second time.
! on_machine alpha virsh start vm1 2> "$dir/out" || fail 'it runs twice'
grep -q 'beta has used the volume' "$dir/out" || fail "$(cat "$dir/out")"
counts beta vm1

for name in alpha beta; do
  git -C docs show "$(release_commit 0.8):./examples/libvirt-hook" |
    install /dev/stdin "$(root_of $name)/etc/libvirt/hooks/qemu"
done

# Migrate back to alpha, and kill the primary during the migration.
on_machine beta virsh migrate --live --persistent vm1 qemu+ssh://alpha/system \
  > "$dir/move.out" 2>&1 &
move=$!
tracked+=("$move")
on_machine beta systemctl kill --signal=KILL duet@vm1.service
wait "$move" || fail "$(cat "$dir/move.out")"
counts alpha vm1
on_machine beta systemctl start duet@vm1
on_machine alpha duetctl wait insync vm1 --timeout=60
