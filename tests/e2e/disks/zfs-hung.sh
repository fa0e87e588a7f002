#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The only disk of a ZFS pool hangs without errors under an idle volume.  The
# host reports that within a minute, and also when the disk works again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/missing-pool-functions.sh

# limit_disk BYTES: per second, or 0 for no limit.
limit_disk ()
{
  socat - "unix:$dir/monitor" <<< "block_set_io_throttle pool $1 0 0 0 0 0" \
    > /dev/null
}

set_up '
  modprobe zfs
  zpool create -m none -o ashift=12 tank /dev/vdb'
await 'grep -E "^.pools.*(working)" /run/duet-world.json'
in_guest 'systemctl stop duetproxy@vm.service'

limit_disk 1
began=$SECONDS
await 'grep -E "^.pools.*(hung)" /run/duet-world.json'
took=$((SECONDS - began))
say "after $took s, the check says: $said"
((took <= 60)) || fail "the hang was found after $took s"
in_guest 'duetctl list'
has_said 'pool default on b'

limit_disk 0
await 'grep -E "^.pools.*(working)" /run/duet-world.json'
in_guest '[ ! -e /var/lib/duet/.duet-check ]'
client_writes
cut_power
