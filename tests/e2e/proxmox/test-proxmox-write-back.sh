#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A disk gets write-back=yes when its guest starts with cache=writeback, and
# loses it with another mode.  A degraded disk starts without the change.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster
echo 'duet: shop' > "$pve/storage.cfg"
disk=vm-100-disk-0
does alpha alloc_image shop conf 100 raw $disk 16384
belongs 100 alpha

# starts_with OPTIONS true|false [MORE-LINES]
starts_with ()
{
  printf 'scsi0: shop:%s%s\n%b' $disk "$1" "${3:-}" \
    > "$pve/nodes/alpha/qemu-server/100.conf"
  does alpha activate_volume shop conf $disk
  has_status alpha $disk ".write_back == $2" || fail "$1: write-back is not $2"
  use alpha $disk 'write -P 1 0 1M'
}

starts_with ,size=16M false "[old]\nscsi0: shop:$disk,cache=writeback\n"
starts_with ,cache=writeback,size=16M true
has_status beta $disk .write_back
starts_with ,cache=writeback true
starts_with ,cache=none false

# A setting for all volumes stays.
on_machine alpha duetctl set write-back=yes --yes
starts_with ,cache=none true
on_machine alpha duetctl set write-back= --yes

on_machine beta systemctl stop "duet@$disk"
warning='write-back stays as it is'
printf 'scsi0: shop:%s,cache=writeback\n' $disk \
  > "$pve/nodes/alpha/qemu-server/100.conf"
does alpha activate_volume shop conf $disk
has_status alpha $disk '.write_back == false'
