#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After a host of Proxmox VE has lost power, its guest's disks can be used on
# the other host, unless that host's copy is outdated.  The plugin reports that
# the disks are degraded.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster
disk=vm-200-disk-0

belongs 200 beta
for name in vm-200-disk-{0,1,2,3}; do
  does beta alloc_image shop conf 200 raw "$name" 16384
  does beta volume_snapshot conf shop "$name" empty
  use beta "$name" 'write -P 5 0 1M'
done
cut_power beta
await_status alpha $disk '.peer.connected == false'
refuses 'link to beta is interrupted' alpha activate_volume shop conf $disk
cluster_sees beta offline
refuses 'guest 200 still belongs to it' alpha activate_volume shop conf $disk
refuses 'nothing was changed' alpha free_image shop conf $disk
belongs 200 alpha
echo $disk > "$pve/duet-alone.beta"
refuses 'beta has served this volume alone' alpha \
  activate_volume shop conf $disk
rm "$pve/duet-alone.beta"
warning="$disk is degraded" use alpha $disk 'read -P 5 0 1M'
grep -q "^$disk " "$pve/duet-alone.alpha" ||
  fail 'beta could not know that its copy is outdated'
warning="storage 'shop' is degraded: .*$disk" does alpha status shop conf undef

# Proxmox VE does not activate a disk before these calls.
warning='is degraded'
does alpha volume_snapshot conf shop vm-200-disk-1 alone
does alpha volume_snapshot_rollback conf shop vm-200-disk-2 empty
use alpha vm-200-disk-2 'read -P 0 0 1M'
# ssh complains, unless it still shares a connection from before the failure.
plugin alpha free_image shop conf vm-200-disk-3 || fail "$(cat "$dir/says")"
[ ! -e "$(root_of alpha)/var/lib/duet/vm-200-disk-3.img" ] ||
  fail 'the disk was not deleted'
does alpha volume_resize conf shop $disk 33554432 0
use alpha $disk 'write -P 6 31M 1M'
warning=
does alpha deactivate_volume shop conf $disk

# beta is resynced, and alpha fails before it can remove its report.
give_power beta
await_status beta $disk '.state == "backup" or .state == "primary"'
grep -q "^$disk " "$pve/duet-alone.alpha" || fail 'the report is missing'
cut_power alpha
cluster_sees alpha offline
belongs 200 beta
warning='is degraded' use beta $disk 'read -P 6 31M 1M'
