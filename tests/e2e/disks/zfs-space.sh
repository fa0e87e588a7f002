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

# leave_room DATASET MIB: reduces the quota, so that this much space is free.
leave_room ()
{
  in_guest "zpool sync && zfs get -Hpo value used $1"
  in_guest "zfs set quota=$((said + ($2 << 20))) $1"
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
leave_room "rpool/${folder_of[$second]##*/}" 0
client 'fill(2, 10)'
wait_state "$second" failed
in_guest "zfs set quota=200M rpool/${folder_of[$second]##*/}"
wait_insync
identical

echo '--- both quotas are reduced, and leave no margin'
leave_room rpool/duet 0
leave_room rpool/beta 0
# ZFS needs room even for the metadata, so the client waits.
client 'fill(4, 24)' &
waiting=$!
tracked+=("$waiting")
wait_for 60 '[[ $(node_state a)$(node_state b) = *failed* ]]' ||
  fail 'no node reports the quota'
for node in a b; do
  wait_for 60 "node_status $node .reason | grep -E 'make space|raise'" ||
    fail "$node: $(node_status $node .reason)"
done
is_alive $waiting || fail 'the client has ended'
in_guest 'zfs set quota=200M rpool/duet rpool/beta'
wait $waiting
wait_insync
for node in a b; do
  nbdcopy "$(node_uri $node)/snapshot/monday" - | cmp - "$dir/monday"
done
stop_pair

echo '--- a client fills both quotas'
stop_nbdkit proxy
for node in a b; do
  # The margin is a part of the quota, and must hold some metadata.
  in_guest "zfs set compression=off rpool/${folder_of[$node]##*/}"
  in_guest "dd if=/dev/zero of=${folder_of[$node]}/other bs=1M count=40"
  start_node $node when-full=keep-snapshots durability=flush
done
wait_insync
start_patient_proxy
leave_room rpool/duet 2
leave_room rpool/beta 2
client '
import errno
data, end = os.urandom(64 * KIB), 12 * MIB
try:
    while end < 18 * MIB:
        h.pwrite(data, end)
        end += len(data)
    sys.exit("the quota has no effect")
except nbd.Error as error:
    assert error.errnum == errno.ENOSPC, error
h.flush()
assert end > 13 * MIB
for offset in range(12 * MIB, end, len(data)):
    assert h.pread(len(data), offset) == data
h.pwrite(b"an overwrite", 12 * MIB)'
in_guest 'zfs set quota=200M rpool/duet rpool/beta'
client 'fill(1, 17)'
stop_pair
stop_guest
