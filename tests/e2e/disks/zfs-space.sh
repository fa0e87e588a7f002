#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On real ZFS: holes, zeros, snapshots without syncs of the pool, a full quota.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

# expect_used LEAST MOST: each data file occupies that many MiB.
expect_used ()
{
  local node
  in_guest 'zpool sync'
  for node in a b; do
    in_guest "du -m ${folder_of[$node]}/vm.img | cut -f 1"
    ((said >= $1 && said <= $2)) || fail "$node uses $said MiB"
  done
}

# expect_few_syncs CODE: a request of this client does not sync the pool.
expect_few_syncs ()
{
  local before
  read_txg
  before=$txg
  client "$1"
  read_txg
  echo "$((txg - before)) transaction groups: $1"
  ((txg - before <= 10)) || fail 'the requests sync the pool'
}

# Reduces the quota of DATASET to the space that it uses.
exhaust_quota ()
{
  in_guest "zpool sync && zfs set quota=\$(zfs get -Hpo value used $1) $1"
}

boot_disks
make_rpool
make_file_systems 200M
start_node a when-full=keep-snapshots
start_node b when-full=keep-snapshots
wait_insync
start_patient_proxy

echo '--- holes and zeros'
expect_used 0 1
client '
def is_hole(offset):
    found = []
    h.block_status(4096, offset, lambda c, o, e, err: found.extend(e))
    return found[1] & nbd.STATE_HOLE != 0
assert is_hole(0) and is_hole(20 * MIB)
fill(8)
# This data is only in the intent log.
assert not is_hole(0) and not is_hole(7 * MIB) and is_hole(20 * MIB)
for flags in 0, nbd.CMD_FLAG_NO_HOLE, nbd.CMD_FLAG_FAST_ZERO:
    h.pwrite(b"x" * 100000, 0)
    h.zero(70001, 999, flags)
    assert h.pread(100000, 0) == b"x" * 999 + bytes(70001) + b"x" * 29000'
expect_used 8 9
client '
h.trim(4 * MIB, 4 * MIB)
assert h.pread(4 * MIB, 4 * MIB) == bytes(4 * MIB)'
expect_used 4 5
identical

echo '--- a snapshot'
wait_primary
client 'fill(4, 4)'
nbdcopy "$proxy_uri" "$dir/monday"
node_command "$first" snapshot create monday
expect_few_syncs 'for n in range(60): h.pwrite(b"y" * 4096, n << 16)'
expect_few_syncs 'for n in range(300, 340): h.pwrite(b"y" * 4096, n << 16)'
expect_few_syncs 'for n in range(64, 104): h.trim(1 << 16, n << 16)'

echo "--- the backup's quota is full"
exhaust_quota "rpool/${folder_of[$second]##*/}"
client 'fill(2, 10)'
wait_state "$second" failed
in_guest "zfs set quota=200M rpool/${folder_of[$second]##*/}"
wait_insync
identical

echo '--- both quotas are full'
exhaust_quota rpool/duet
exhaust_quota rpool/beta
# ZFS needs room even for the metadata, so the client waits.
client 'fill(4, 24)' &
waiting=$!
tracked+=("$waiting")
wait_for 60 '[[ $(node_state a)$(node_state b) = *failed* ]]' ||
  fail 'no node reports the quota'
is_alive $waiting || fail 'the client has ended'
in_guest 'zfs set quota=200M rpool/duet rpool/beta'
wait $waiting
wait_insync
for node in a b; do
  nbdcopy "$(node_uri $node)/snapshot/monday" - | cmp - "$dir/monday"
done
stop_pair
stop_guest
