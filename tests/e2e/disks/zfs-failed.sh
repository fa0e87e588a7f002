#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The only disk of a ZFS pool dies under an idle volume, and ZFS suspends the
# pool.  The host reports that, its copy stops counting, and its client uses
# the other host's copy.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/missing-pool-functions.sh

settings=("${settings[@]/dead=60s/dead=10s}")
set_up '
  modprobe zfs
  zpool create -m none -o ashift=12 tank /dev/vdb'
await 'grep -E "^.pools.*(working)" /run/duet-world.json'
in_guest 'systemctl stop duetproxy@vm.service'

# From now on, QEMU answers each request with an error.
socat - "unix:$dir/monitor" <<< 'drive_del pool' > /dev/null
await 'grep -E "^.pools.*(hung|failed)" /run/duet-world.json'
say "the check says: $said"
await 'duetctl status --json vm | grep "\"connected\": false"'
in_guest 'duetctl list'
has_said 'pool default on b'
client_writes
cut_power
