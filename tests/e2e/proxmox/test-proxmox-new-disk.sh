#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host of Proxmox VE gets a new disk, and receives the snapshots.  Until then,
# the plugin names those that have one copy.  Afterwards, a linked clone and a
# rollback work without the other host.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command nbdinfo
start_cluster
base=base-100-disk-0 disk=vm-102-disk-0
clone=$base/vm-101-disk-0
volumes=("$base" "vm-101-disk-0.$base" "$disk")

for vmid in 100 101 102; do
  belongs $vmid alpha
done
does alpha alloc_image shop conf 100 raw undef 16384
use alpha vm-100-disk-0 'write -P 1 0 2M'
does alpha create_base shop conf vm-100-disk-0
does alpha clone_image conf shop $base 101 undef
format=qcow2 use alpha $clone 'write -P 2 1M 1M'
does alpha alloc_image shop conf 102 raw $disk 16384
does alpha activate_volume shop conf $disk
start_guest alpha $disk
guest_does alpha $disk 'write -P 3 0 1M'

on_machine beta systemctl stop "${volumes[@]/#/duet@}"
on_machine beta bash -c 'rm -r /var/lib/duet/*'
guest_does alpha $disk 'read -P 3 0 1M'
await_status alpha $disk '.state == "solo"'
warning='is degraded' does alpha volume_snapshot conf shop $disk monday
one_copy='snapshots with one copy: monday'
warning=$one_copy does alpha activate_volume shop conf $disk
guest_does alpha $disk 'write -P 4 0 1M'
warning="$disk: $one_copy" does alpha status shop conf undef
duetctl_at alpha list
grep -q "warning: $disk: $one_copy" "$dir/says" || fail "$(cat "$dir/says")"
refused_at 4 "$one_copy" alpha wait solo $disk --snapshots --timeout=0.1

# beta can read a snapshot that only alpha has.
does beta activate_volume shop conf $disk monday

# The template and the clone have no client, so pvestatd starts their resync,
# unless beta's old disk had newer data.
on_machine beta systemctl start "${volumes[@]/#/duet@}"
for name in "${volumes[@]:0:2}"; do
  await_status alpha "$name" '.reason | test ("peer is blank")'
done
echo "${volumes[1]}" > "$pve/duet-alone.beta"
warning='is blank' does beta status shop conf undef
warning='peer is blank' does alpha status shop conf undef
has_status alpha "${volumes[1]}" '.state == "candidate"' ||
  fail 'an outdated copy is used'
rm "$pve/duet-alone.beta"
warning='peer is blank' does alpha status shop conf undef
for name in "${volumes[@]}"; do
  for host in beta alpha; do
    duetctl_at $host wait insync "$name" --snapshots --timeout=60 ||
      fail "$(cat "$dir/says")"
  done
done
does alpha status shop conf undef

cut_power alpha
cluster_sees alpha offline
for vmid in 100 101 102; do
  belongs $vmid beta
done
warning='is degraded'
format=qcow2 use beta $clone 'read -P 1 0 1M'
format=qcow2 use beta $clone 'read -P 2 1M 1M'
warning='' does beta volume_rollback_is_possible conf shop $disk monday
does beta volume_snapshot_rollback conf shop $disk monday
use beta $disk 'read -P 3 0 1M'

# Without the template's snapshot, its clones are refused with the cause.
duetctl_at beta snapshot delete template.base $base || fail "$(cat "$dir/says")"
refuses "no snapshot 'template.base'" beta activate_volume shop conf $clone
refuses "no snapshot 'template.base'" beta clone_image conf shop $base 103 undef
