#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host of Proxmox VE loses its network, its guest writes on, and the cluster
# fences it.  When the host returns, the plugin never activates its outdated
# copies.  duet-proxmox makes existing volumes resync such a copy.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster
healed=vm-100-disk-0 diverged=vm-100-disk-1

# One volume gets overruled= from the setup.  The other one has its own value.
belongs 100 beta
for name in $healed $diverged; do
  does beta alloc_image shop conf 100 raw "$name" 16384
  does beta activate_volume shop conf "$name"
  start_guest beta "$name"
  guest_does beta "$name" 'write -P 1 0 1M'
done
for host in alpha beta; do
  echo overruled=keep >> "$(root_of $host)/etc/duet/$diverged.conf"
  sync_disks $host
done
for restarts in 4 0; do
  on_machine alpha duet-proxmox setup --yes > "$dir/says" 2>&1 ||
    fail "$(cat "$dir/says")"
  [ "$(grep -c 'restart the node' "$dir/says")" = $restarts ] ||
    fail "$(cat "$dir/says")"
done
for host in alpha beta; do
  [ "$(grep -c overruled=resync "$(root_of $host)/etc/duet/pair.conf")" = 1 ] ||
    fail "$host: new volumes would not get the option"
done

ip -n "$net-beta" link set dev eth0 down
for name in $healed $diverged; do
  guest_does beta "$name" 'write -P 2 0 1M'
done
cut_power beta
cluster_sees beta offline
as_documented proxmox alpha \
  "mv $(echo /etc/pve/nodes/{beta/qemu-server/100.conf,alpha/qemu-server/})"
for name in $healed $diverged; do
  warning='is degraded' use alpha "$name" 'write -P 3 0 1M'
  does alpha deactivate_volume shop conf "$name"
done

# beta returns to the cluster, but the replication link is still down.
boot_machine beta
cluster_sees beta online
belongs 100 beta
await_status beta $healed '.reason | contains("this host has booted")'
warning='is degraded' does beta status shop conf undef
refuses 'outdated.  Repair' beta activate_volume shop conf $healed
cluster_sees alpha offline
refuses 'outdated.  Start alpha' beta activate_volume shop conf $healed
cluster_sees alpha online

ip -n "$net-beta" link set dev eth0 up
await_status beta $healed '.state == "backup"'
use beta $healed 'read -P 3 0 1M'
returns '[{}]' beta volume_snapshot_info conf shop $healed

await_status beta $diverged '.state == "diverged"'
for host in alpha beta; do
  warning="is degraded: $diverged: " does $host status shop conf undef
done
refuses 'diverged, and the copy of this host is outdated' beta \
  activate_volume shop conf $diverged
belongs 100 alpha
warning='is degraded' use alpha $diverged 'read -P 3 0 1M'
does alpha deactivate_volume shop conf $diverged

duetctl_at beta discard $diverged --yes || fail "$(cat "$dir/says")"
await_status beta $diverged '.state == "backup"'
belongs 100 beta
use beta $diverged 'read -P 3 0 1M'
does alpha status shop conf undef
[ ! -s "$pve/duet-alone.alpha" ] || fail "$(cat "$pve/duet-alone.alpha")"
