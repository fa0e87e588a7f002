#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The storage of Proxmox VE is full on both hosts.  With
# when-full=drop-snapshots, a snapshot is lost, and the plugin reports that.
# duet-proxmox gives the disk of a running guest keep-snapshots.  Then a write
# gets ENOSPC, and deleting a snapshot gives both hosts room to continue.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command nbdinfo
disk_mib=102 start_cluster
disk=vm-100-disk-0

fill_disks ()
{
  for host in alpha beta; do
    cat /dev/zero > "$hosts_dir/$host/disk/filler" 2> /dev/null || true
  done
}

setup ()
{
  on_machine alpha duet-proxmox setup --yes > "$dir/says" 2>&1 ||
    fail "$(cat "$dir/says")"
}

setup
pair_files=("$(root_of alpha)/etc/duet/pair.conf"
            "$(root_of beta)/etc/duet/pair.conf")
sed -i /^when-full=/s/keep/drop/ "${pair_files[@]}"

belongs 100 alpha
does alpha alloc_image shop conf 100 raw $disk 16384
does alpha activate_volume shop conf $disk
start_guest alpha $disk
guest_does alpha $disk 'write -P 1 0 12M'
does alpha volume_snapshot conf shop $disk dropped
fill_disks
guest_does alpha $disk 'write -P 2 0 12M'
rm "$hosts_dir"/{alpha,beta}/disk/filler
for host in alpha beta; do
  await_status $host $disk '.snapshots.lost == 1 and .snapshots.one_copy == 0'
  refuses "lost its snapshot 'dropped'" $host \
    volume_rollback_is_possible conf shop $disk dropped
  refuses "lost its snapshot 'dropped'" $host \
    activate_volume shop conf $disk dropped
done
warning="$disk: lost snapshots: 1" does beta status shop conf undef
warning='lost snapshots: 1' does alpha activate_volume shop conf $disk
duetctl_at beta list
grep -q "warning: $disk: lost snapshots: 1" "$dir/says" ||
  fail "$(cat "$dir/says")"
does alpha volume_snapshot_delete conf shop $disk dropped

sed -i /^when-full=/d "${pair_files[@]}"
setup
does alpha volume_snapshot conf shop $disk first
guest_does alpha $disk 'write -P 3 0 12M'
does alpha volume_snapshot conf shop $disk second
does alpha volume_rollback_is_possible conf shop $disk first
fill_disks
refuses 'needs up to 13 MiB, and this host has space for 0' alpha \
  volume_rollback_is_possible conf shop $disk first
on_machine alpha timeout 60 qemu-io -f raw -c 'write -P 4 0 2M' \
  "nbd:unix:/run/guest-$disk" > "$dir/out" 2>&1 || true
grep -q 'No space left' "$dir/out" || fail "$(cat "$dir/out")"

# One copy has failed, so that the nodes are not connected.
await_status alpha $disk '.peer.connected == false'
failed=beta
! has_status alpha $disk '.state == "failed"' || failed=alpha
await_status $failed $disk '.state == "failed"'
does $failed volume_snapshot_delete conf shop $disk first
for host in alpha beta; do
  duetctl_at $host wait insync $disk --snapshots --timeout=60 ||
    fail "$(cat "$dir/says")"
  does $host volume_snapshot_info conf shop $disk
  [ "$(jq -c '.[0] | keys' "$dir/returned")" = '["second"]' ] ||
    fail "$host: $(cat "$dir/returned")"
  has_status $host $disk '.snapshots.lost == 0' || fail "$host lost a snapshot"
done
guest_does alpha $disk 'write -P 4 0 2M'
stop_guest alpha $disk
does alpha volume_snapshot_rollback conf shop $disk second
use alpha $disk 'read -P 3 0 12M'

# A linked clone keeps its size if there is no space to enlarge its image.
belongs 101 alpha
belongs 102 alpha
does alpha alloc_image shop conf 101 raw vm-101-disk-0 8192
does alpha create_base shop conf vm-101-disk-0
does alpha clone_image conf shop base-101-disk-0 102 undef
clone=base-101-disk-0/vm-102-disk-0
fill_disks
refuses 'no space is left on alpha' alpha \
  volume_resize conf shop $clone $((16 << 20)) 0
does alpha volume_size_info conf shop $clone
[ "$(jq '.[0]' "$dir/returned")" = $((8 << 20)) ] ||
  fail "$(cat "$dir/returned")"
rm "$hosts_dir"/{alpha,beta}/disk/filler
does alpha volume_resize conf shop $clone $((16 << 20)) 0
format=qcow2 use alpha $clone 'write -P 5 15M 1M'
