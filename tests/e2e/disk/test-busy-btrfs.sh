#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# btrfs, like ZFS, has no device whose counters show progress.  A copy is kept
# while the disk answers the reads of another volume, although its own read
# waits for longer than ten times dead=.  If the disk hangs, it is given up.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

grep -qw btrfs /proc/filesystems || skip 'the kernel has no btrfs'

peer_of ()
{
  case $1 in a) echo b ;; b) echo a ;; c) echo d ;; d) echo c ;; esac
}

dead_ms=$((300 * patience))
create_disk a btrfs 256M
for name in c d; do
  free_port port
  nbd_port[$name]=$port
  free_port port
  link_port[$name]=$port
done
start_node a file="$dir/a.disk/a" dead=$dead_ms beat=100 \
  resync-queue="$dir/queue"
start_node b dead=$dead_ms beat=100
start_node c file="$dir/a.disk/c" dead=60000 beat=100 resync-queue="$dir/queue"
start_node d dead=60000 beat=100
wait_for 30 'is_insync a && is_insync c'
for name in a c; do
  choose_primary $name
  nbdsh "$(node_uri $name)" 'h.pwrite (b"o" * (8 << 20), 4 << 20)'
done

# Reads from a behind sixteen readers of c, each of which takes dead=.
nbdsh "$(node_uri a)" "
import pathlib
control = pathlib.Path ('$dir/a.fuse/control')
def read_other (block):
    other = nbd.NBD ()
    other.connect_uri ('$(node_uri c)')
    ready.wait ()
    other.pread (4096, (4 << 20) + (block * 5 % 16 << 19))
# A write of the metadata would need several passes through the queue.
before = None
while before != (before := control.read_text ()):
    time.sleep (2.5)
for name in 'ac':
    fd = os.open ('$dir/a.disk/' + name, os.O_RDONLY)
    os.posix_fadvise (fd, 0, 0, os.POSIX_FADV_DONTNEED)
ready = threading.Barrier (17)
control.write_text ('delay $((dead_ms * 1000))\n')
for block in range (16):
    threading.Thread (target=read_other, args=[block]).start ()
ready.wait ()
time.sleep ($dead_ms / 1000)
began = time.time ()
try:
    assert h.pread (4096, 8 << 20) == b'o' * 4096
finally:
    control.write_text ('delay 0\n')
assert time.time () - began > $dead_ms / 100, 'the read has not waited'"
! grep -E 'ten times dead=|: solo' "$dir"/[ab].log ||
  fail 'a copy was given up on a busy disk'

dd if="$dir/a.disk/a" iflag=nocache count=0 status=none
hang_disk a
nbdsh "$(node_uri a)" 'h.pread (4096, 8 << 20)' 2> /dev/null &
tracked+=($!)
wait_grep 'ten times dead=' "$dir/a.log" || fail 'the hung copy still counts'
repair_disk a
