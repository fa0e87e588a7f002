#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A guest starts while the node of its disk is still starting, as on a host that
# has just received a new volume.  The activation waits for the node.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster
disk=vm-100-disk-0
belongs 100 alpha
does alpha alloc_image shop conf 100 raw undef 16384
use alpha $disk 'write -P 1 0 1M'
does alpha deactivate_volume shop conf $disk

on_machine alpha systemctl stop duet@$disk
refuses 'Is the node running' alpha activate_volume shop conf $disk

on_machine alpha systemd-run --quiet sh -c "
  until pgrep -f 'duetctl [t]ake'; do sleep 0.1; done
  systemctl start duet@$disk"
# A slow resync may cause a warning.
plugin alpha activate_volume shop conf $disk || fail "$(cat "$dir/says")"
on_machine alpha duetctl wait insync $disk --timeout=60
use alpha $disk 'read -P 1 0 1M'
