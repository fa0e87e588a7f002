#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After a host of Proxmox VE has lost power, its guest's disks can be used on
# the other host, unless that host's copy is outdated.  The plugin reports that
# the disks are degraded.  An interrupted rollback is completed at the boot.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster
disk=vm-200-disk-0

belongs 200 beta
for name in vm-200-disk-{0,1,2,3,4}; do
  does beta alloc_image shop conf 200 raw "$name" 16384
  does beta volume_snapshot conf shop "$name" empty
  use beta "$name" 'write -P 5 0 1M'
done
# This rollback stops halfway, because it is given only the backup node.
restored=vm-200-disk-4
on_machine beta systemctl mask --quiet --runtime duet-finish
on_machine beta duetctl switchover --to=this $restored
uri=$(on_machine beta duetctl check $restored |
  grep -o "nbds*://[^ ']*192.0.2.1[^ ']*")
refused_at 1 'rollback is incomplete' beta \
  snapshot rollback empty $restored --no-undo --from="$uri"
# The task of a rollback that the nodes have not begun must not change data.
on_machine beta cp /etc/duet/{$restored,$disk}.restoring
sync_disks beta
cut_power beta
await_status alpha $disk '.peer.connected == false'
refuses 'link to beta is interrupted' alpha activate_volume shop conf $disk
cluster_sees beta offline
refuses 'the guest still belongs to it' alpha activate_volume shop conf $disk
refuses 'nothing was changed' alpha free_image shop conf $disk
belongs 200 alpha
echo $disk > "$pve/duet-alone.beta"
refuses 'beta has served this volume alone' alpha \
  activate_volume shop conf $disk
# beta has replaced the disk by a new one of that name, and has created a clone.
echo "$disk 0123456789abcdef 0123456789abcdef" > "$pve/duet-alone.beta"
refuses 'beta has served this volume alone' alpha \
  activate_volume shop conf $disk
echo vm-8-disk-0.base-7-disk-0 > "$pve/duet-alone.beta"
refuses 'has the linked clone vm-8' alpha free_image shop conf base-7-disk-0
echo vm-200-disk-3 > "$pve/duet-alone.beta"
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
[ ! -s "$pve/duet-alone.beta" ] || fail 'the deleted disk has a record'
does alpha volume_resize conf shop $disk 33554432 0
use alpha $disk 'write -P 6 31M 1M'
warning=
does alpha deactivate_volume shop conf $disk

# beta is resynced, and alpha fails before it can remove its report.
give_power beta
await_status beta $disk '.state == "backup" or .state == "primary"'
grep -q "^$disk " "$pve/duet-alone.alpha" || fail 'the report is missing'
wait_for 120 "! compgen -G '$(root_of beta)/etc/duet/*.restoring'" ||
  fail "$(journal_of beta -u duet-finish)"
await_status alpha $restored '.snapshots.count == 1'
use alpha $restored 'read -P 0 0 1M'
cut_power alpha
cluster_sees alpha offline
belongs 200 beta
warning='is degraded' use beta $disk 'read -P 6 31M 1M'
