#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The first setup takes all three hosts of Proxmox VE.  A host without a copy
# does everything with a disk, and starts its guest after a power failure.  A
# later setup moves the cluster to another network.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command etcd openssl ss nbdfuse losetup
is_refused_for_gamma ()
{
  ! proxmox_at alpha setup --yes --network=198.51.100.0/24 &&
    grep 'gamma.* has no address in 198' "$dir/says" ||
    fail "$(cat "$dir/says")"
}

start_three_hosts
cluster_has alpha beta gamma
ip -n "$net-alpha" addr add 198.51.100.1/24 dev eth0
ip -n "$net-beta" addr add 198.51.100.2/24 dev eth0
is_refused_for_gamma
[ ! -e "$(root_of beta)/etc/duet/pair.conf" ] || fail 'a pair was made'
proxmox_at alpha setup --storage=shop --yes || fail "$(cat "$dir/says")"
grep -q 'nodes alpha,beta,gamma' "$pve/storage.cfg" ||
  fail "$(cat "$pve/storage.cfg")"
[ "$(grep -c '^IN .*2390:' "$pve/nodes/gamma/host.fw")" = 2 ] ||
  fail "$(cat "$pve/nodes/gamma/host.fw")"
proxmox_at gamma setup --yes || fail "$(cat "$dir/says")"

disk=vm-100-disk-0
returns "[\"$disk\"]" alpha alloc_image shop conf 100 raw undef 16384
far=gamma
[ ! -e "$(root_of gamma)/var/lib/duet/$disk.img" ] || far=beta
does $far list_images shop conf 100
[ "$(jq '.[0][0].size' "$dir/returned")" = 16777216 ] ||
  fail "$(cat "$dir/returned")"
does $far status shop conf undef
[ "$(jq '.[1]' "$dir/returned")" -gt 4096 ] || fail "$(cat "$dir/returned")"

echo 'Only a command takes the disk from a running guest'
belongs 100 alpha
use alpha $disk 'write -P 1 0 1M'
start_guest alpha $disk
guest_does alpha $disk 'write -P 1 0 1M'
refuses 'is in use' $far free_image shop conf $disk
belongs 100 $far
refuses 'still running' $far activate_volume shop conf $disk
on_machine $far duetctl take $disk
use $far $disk 'read -P 1 0 1M'
! on_machine alpha qemu-io -f raw -c 'write -P 9 0 1M' \
  nbd:unix:/run/guest-$disk || fail 'the old host still writes'
stop_guest alpha $disk

echo 'A network for replication'
is_refused_for_gamma
ip -n "$net-gamma" addr add 198.51.100.3/24 dev eth0
proxmox_at beta setup --yes --network=198.51.100.0/24 ||
  fail "$(cat "$dir/says")"
await_status alpha $disk \
  '.healthy and any (.peer.paths[]; .current and (.address | test ("^198")))'
grep '^IN .* 198.51.100.2 ' "$pve/nodes/gamma/host.fw"

echo 'The device of a container'
on_machine $far ln -sf /bin/false /usr/sbin/modprobe
does $far activate_volume shop conf $disk
does $far map_volume shop conf $disk
on_machine $far qemu-io -f raw -c 'read -P 1 0 1M' -c 'write -P 4 2M 1M' \
  "$(jq -r '.[0]' "$dir/returned")"
does $far deactivate_volume shop conf $disk
use $far $disk 'read -P 4 2M 1M'

echo 'Snapshots, a resize, a template and its linked clone'
does $far volume_snapshot conf shop $disk first
use $far $disk 'write -P 2 0 1M'
does $far volume_rollback_is_possible conf shop $disk first
does $far volume_snapshot_rollback conf shop $disk first
use $far $disk 'read -P 1 0 1M'
does $far volume_snapshot_delete conf shop $disk first
does $far volume_resize conf shop $disk 33554432 0
returns '["base-100-disk-0"]' $far create_base shop conf $disk
clone=base-100-disk-0/vm-101-disk-0
returns "[\"$clone\"]" alpha clone_image conf shop base-100-disk-0 101 undef
[ -z "$(find "$(root_of $far)/var/lib/duet" -name '*.img')" ] ||
  fail 'the clone has other hosts than its template'
belongs 101 alpha
format=qcow2 use alpha $clone 'write -P 3 30M 1M'

echo 'A power failure'
cut_power alpha
cluster_sees alpha offline
belongs 101 $far
format=qcow2 warning=degraded use $far $clone 'read -P 3 30M 1M'
format=qcow2 warning=degraded use $far $clone 'read -P 1 0 1M'
plugin $far free_image shop conf $clone || fail "$(cat "$dir/says")"
give_power alpha
cluster_sees alpha online
does alpha free_image shop conf base-100-disk-0
no_trace_of vm-101-disk-0.base-100-disk-0
proxmox_at beta remove --yes || fail "$(cat "$dir/says")"
[ -z "$(ls "$(root_of gamma)/etc/duet")" ]
[ ! -e "$pve/nodes/gamma/host.fw" ]

echo 'An added host gets the networks of the others, and their rules'
proxmox_at alpha setup --peer=beta --network=198.51.100.0/24 --yes \
  --witness=none ||
  fail "$(cat "$dir/says")"
# The firewall must be open before duetctl tests the ports.  Without --yes,
# duetctl only shows its plan.
cat > "$(root_of alpha)/usr/local/bin/duetctl" << 'END'
#!/bin/bash
[ "$1" != --after-install ] || exec -a duet-start /usr/bin/duetctl "$@"
[ "$1 $2" = 'host add' ] || exec /usr/bin/duetctl "$@"
cp /etc/pve/nodes/beta/host.fw /root/rules
for word; do [ "$word" = --yes ] || words+=("$word"); done
exec /usr/bin/duetctl "${words[@]}" < /dev/null
END
chmod +x "$(root_of alpha)/usr/local/bin/duetctl"
! proxmox_at alpha setup --add=gamma --yes &&
  grep 'add gamma at 198.51.100.3,192.0.2.3' "$dir/says" ||
  fail "$(cat "$dir/says")"
on_machine alpha grep '^IN .* 198.51.100.3 .*2390:' rules
