#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duet's units are ordered before pve-guests.service.  While that unit stops, it
# calls the plugin, which must not wait for a job that is ordered after the
# call.  So a host with a running machine and a container shuts down.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command nbdfuse mkfs.ext4
start_cluster
root=$(root_of alpha)

# The hosts have no NBD devices, so the container gets a loop device.
mkdir -p "$root/usr/local/bin"
ln -s /bin/false "$root/usr/local/bin/modprobe"
cat > "$root/usr/sbin/guests" << 'END'
#!/bin/bash -e
set -o pipefail
plugin () { call-plugin "$1" shop conf "${@:2}" | jq -r '.[0]'; }
if [ "$1" = start ]; then
  plugin alloc_image 100 raw vm-100-fleece-0 4096
  plugin activate_volume vm-100-disk-0
  qemu-nbd --fork --persistent --format=raw --pid-file=/run/guest.pid \
    --socket=/run/guest nbd:unix:/run/duetproxy/vm-100-disk-0.sock
  plugin activate_volume vm-101-disk-0
  device=$(plugin map_volume vm-101-disk-0)
  mkfs.ext4 -q -F "$device"
  mount "$device" /mnt
else
  machine=$(cat /run/guest.pid)
  kill "$machine"
  tail --pid="$machine" -s 0.1 -f /dev/null
  umount /mnt
  plugin deactivate_volume vm-100-disk-0
  plugin deactivate_volume vm-101-disk-0
  plugin free_image vm-100-fleece-0
  echo stopped >> /root/guests.log
fi
END
chmod +x "$root/usr/sbin/guests"
cat > "$root/etc/systemd/system/pve-guests.service" << 'END'
[Unit]
After=ssh.service
[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutSec=infinity
ExecStart=/usr/sbin/guests start
ExecStop=/usr/sbin/guests stop
END
on_machine alpha systemctl daemon-reload

for vmid in 100 101; do
  belongs $vmid alpha
  does alpha alloc_image shop conf $vmid raw undef 16384
done
for action in start stop start; do
  on_machine alpha timeout 60 systemctl $action pve-guests ||
    fail "$action: $(on_machine alpha systemctl list-jobs)"
done
shut_down alpha
[ "$(grep -c stopped "$hosts_dir/alpha/home/guests.log")" = 2 ] ||
  fail "$(journal_of alpha -u pve-guests)"
for name in vm-10{0,1}-disk-0; do
  has_status beta "$name" '.holder == null' || fail "$name was not released"
done
