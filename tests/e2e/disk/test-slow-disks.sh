#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Disks that are slow but work are never given up.  A client that does not flush
# is slowed down to their rate, and a switchover repeats none of its writes.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

dead_ms=$((600 * patience))
SIZE=64M
for name in a b; do
  create_disk $name ext4 128M
  start_node $name file="$dir/$name.disk/img" durability=flush dead=$dead_ms \
    beat=100
done
wait_insync
choose_primary a
start_proxy
nbdsh "$proxy_uri" '
for mib in range(64):
    h.pwrite(b"o" * (1 << 20), mib << 20)
h.flush()'
# A write into a large folio would write all of the folio to the disk.
dd if="$dir/a.disk/img" iflag=nocache count=0 status=none
dd if="$dir/b.disk/img" iflag=nocache count=0 status=none

client="
import pathlib, random
def tell(disk, command):
    pathlib.Path(f'$dir/{disk}.fuse/control').write_text(command + '\n')
def disk_writes(disk):
    return int(pathlib.Path(f'$dir/{disk}.fuse/control').read_text().split()[2])
def scatter(count):
    data = os.urandom(4096)
    for block in random.sample(range(8192), count):
        h.pwrite(data, block * 8192)
"

none_was_given_up ()
{
  ! grep -E 'ten times dead=|: solo' "$dir"/[ab].log ||
    fail "a copy was given up $1"
  wait_insync
}

# While the disks are fast, the node learns to accept many writes.  The next
# flush then takes longer than ten times dead=.
for name in a b; do
  nbdsh "$proxy_uri" "$client
scatter(4000)
tell('$name', 'delay $((dead_ms * 15))')
scatter(1000)
h.flush()
tell('$name', 'delay 0')"
  none_was_given_up "when the disk of $name became slow"
done

slow_disk a 5
slow_disk b 5
nbdsh "$proxy_uri" "$client
scatter(300)
h.flush()
scatter(1000)
before = disk_writes('b')
h.flush()
left = disk_writes('b') - before
assert left < 500, f'{left} writes were unflushed'"
none_was_given_up 'in a burst'

wait_primary
resent=$(grep -c 'are sent again' "$dir/proxy.log") || true
nbdsh "$proxy_uri" "$client
import subprocess
scatter(50)
h.pwrite(b'last', 0)
subprocess.run(['$DUETCTL', '-s', '$dir/$first.ctl', 'switchover'], check=True)
assert h.pread(4, 0) == b'last'"
wait_state "$second" primary
[ "$(grep -c 'are sent again' "$dir/proxy.log")" = "$resent" ] ||
  fail 'the proxy has repeated writes that the switchover had flushed'
none_was_given_up 'in a switchover'
cmp "$dir/a.disk/img" "$dir/b.disk/img" || fail 'the data files differ'
