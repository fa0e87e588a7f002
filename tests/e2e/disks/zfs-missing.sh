#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host boots without its ZFS pool, and uses the other host's copy.  Its node
# starts when the pool is imported.  If an older release has resynced a volume
# onto the system disk, the upgrade notices that.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/missing-pool-functions.sh

# run_documented START: runs the block of NEWS.md that begins with START.
run_documented ()
{
  on_guest "$(sed -n "/^    $1/,/^\$/s/^    //p" docs/NEWS.md |
              sed s/VOLUME/vm/g)"
}

set_up '
  modprobe zfs
  echo zfs > /etc/modules-load.d/zfs.conf
  systemctl enable zfs{,-import}.target zfs-{import-cache,mount}.service
  zpool create -m none -o ashift=12 tank /dev/vdb'
shut_down

boot
works_without_pool
plug_in_pool
in_guest 'zpool import tank'
works_with_pool
become_older_release
shut_down

boot
client_writes
in_guest 'duetctl wait insync vm --timeout=200'
upgrade_without_pool
in_guest 'duetctl list'
has_said "$why"
! try_guest 60 'duetctl restart vm' || fail 'a running node was stopped'
has_said 'runs without its pool'
run_documented 'duetctl wait insync'
works_without_pool
plug_in_pool
in_guest 'zpool import tank'
await 'duetctl status vm | grep "paired with a different node"'
run_documented 'systemctl stop'
works_with_pool
shut_down

boot with_pool
works_with_pool
cut_power
