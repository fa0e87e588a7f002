#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The plugin assumes no more about a disk than Proxmox VE does: two storages can
# have its name, another guest than its owner can use it, and each snapshot has
# its own size.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster 'pool=slow /srv/slow'
mount_pool alpha /srv/slow 256
mount_pool beta /srv/slow 256
printf '%b\n' 'duet: shop' '' 'duet: slow' '\tpool slow' > "$pve/storage.cfg"

# in_slow HOST VOLUME COMMAND: like "use", for the second storage.
in_slow ()
{
  does "$1" activate_volume slow slow-conf "$2"
  does "$1" path slow-conf "$2" slow
  run_io "$1" "$(jq -r '.[0]' "$dir/returned")" "$3"
}

# slow_lists JSON: the second storage has these disks.
slow_lists ()
{
  does beta list_images slow slow-conf undef undef
  [ "$(jq -c '[.[0][].volid] | sort' "$dir/returned")" = "$1" ] ||
    fail "$(cat "$dir/returned")"
}

disk=vm-100-cloudinit
belongs 100 alpha
returns "[\"$disk\"]" alpha alloc_image shop conf 100 raw $disk 4096
returns "[\"$disk\"]" alpha alloc_image slow slow-conf 100 raw $disk 4096
refuses 'exists\|there is a volume' \
  beta alloc_image slow slow-conf 100 raw $disk 4096
use alpha $disk 'write -P 1 0 1M'
in_slow alpha $disk 'write -P 2 0 1M'
use alpha $disk 'read -P 1 0 1M'
slow_lists "[\"slow:$disk\"]"
does alpha free_image shop conf $disk
in_slow alpha $disk 'read -P 2 0 1M'
does beta alloc_image shop conf 100 raw $disk 4096
does alpha free_image slow slow-conf $disk
slow_lists '[]'
use alpha $disk 'read -P 0 0 1M'

# Each linked clone reads the template of its own storage.
does alpha alloc_image shop conf 110 raw vm-110-disk-0 4096
does alpha create_base shop conf vm-110-disk-0
does alpha alloc_image slow slow-conf 110 raw vm-110-disk-0 4096
in_slow alpha vm-110-disk-0 'write -P 3 0 1M'
returns '["base-110-disk-0"]' alpha create_base slow slow-conf vm-110-disk-0
clone=base-110-disk-0/vm-111-disk-0
returns "[\"$clone\"]" \
  alpha clone_image slow-conf slow base-110-disk-0 111 undef
format=qcow2 in_slow beta $clone 'read -P 3 0 1M'
slow_lists "[\"slow:base-110-disk-0\",\"slow:$clone\"]"

# A template stays if the other host has created a linked clone alone.
echo vm-112-disk-0.base-110-disk-0 > "$pve/duet-alone.beta"
refuses 'linked clone vm-112-disk-0.base-110-disk-0, which' \
  alpha free_image shop conf base-110-disk-0
echo vm-112-disk-0.base-110-disk-0.in-slow > "$pve/duet-alone.beta"
does alpha free_image shop conf base-110-disk-0
rm "$pve/duet-alone.beta"

# A snapshot from before a resize.
disk=vm-9999-pvc-1
does alpha alloc_image shop conf 9999 raw $disk 4096
does alpha volume_snapshot conf shop $disk small
does alpha volume_resize conf shop $disk 8388608 0
does alpha volume_snapshot_info conf shop $disk
[ "$(jq '.[0].small."virtual-size"' "$dir/returned")" = 4194304 ] ||
  fail "$(cat "$dir/returned")"

# Guest 101 holds the disk of the owner 9999, which does not exist.
echo "scsi1: shop:$disk,size=8M" > "$pve/nodes/alpha/qemu-server/101.conf"
printf '%s\n' "unused0: shop:$disk" '[old]' "scsi1: shop:$disk" \
  > "$pve/nodes/beta/qemu-server/102.conf"
does alpha activate_volume shop conf $disk
has_status alpha $disk '.holder.host == "alpha"' || fail 'alpha is no holder'
start_guest alpha $disk
guest_does alpha $disk 'write -P 4 0 1M'
does beta activate_volume shop conf $disk
has_status alpha $disk '.holder.host == "alpha"' || fail 'beta has taken it'

# alpha is cut off, but has not lost the guest.  So it is not fenced.
cut_replication
cluster_sees alpha offline
await_status beta $disk '.peer.connected | not'
refuses "$disk" beta activate_volume shop conf $disk
guest_does alpha $disk 'write -P 5 0 1M'
