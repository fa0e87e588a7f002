#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A disk that works for other programs has not failed, even if a read waits for
# longer than ten times dead=.  And a client gets the volume although the disks
# need longer for its turn than a node lets it wait.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

dead_ms=$((400 * patience))
for name in a b; do
  create_disk $name ext4 128M
  start_node $name file="$dir/$name.disk/img" clients=one dead=$dead_ms beat=100
done
wait_insync
choose_primary a
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite (b"o" * 4096, 8 << 20); h.flush ()'
head -c 1M /dev/urandom > "$dir/a.disk/other"
sync -f "$dir/a.disk/other"
dd if="$dir/a.disk/img" iflag=nocache count=0 status=none

none_was_given_up ()
{
  ! grep -E 'ten times dead=|: solo' "$dir"/[ab].log ||
    fail "a copy was given up $1"
}

# 24 readers keep the queue full, and each request takes half of dead=.
nbdsh "$proxy_uri" "
import mmap, pathlib, threading, time
control = pathlib.Path ('$dir/a.fuse/control')
def counts ():
    return [int (word) for word in control.read_text ().split ()]
def read_other (block):
    fd = os.open ('$dir/a.disk/other', os.O_RDONLY | os.O_DIRECT)
    while is_busy:
        os.preadv (fd, [mmap.mmap (-1, 4096)], block * 16384)
# A write of the metadata would need several passes through the queue.  The
# first request of a client causes one.
h.pread (512, 0)
before = None
while before != counts ():
    before = counts ()
    time.sleep (2.5)
is_busy = True
control.write_text ('delay $((dead_ms * 500))\n')
for block in range (24):
    threading.Thread (target=read_other, args=[block]).start ()
time.sleep ($dead_ms / 1000)
began = time.time ()
try:
    assert h.pread (4096, 8 << 20) == b'o' * 4096
finally:
    is_busy = False
    control.write_text ('delay 0\n')
assert time.time () - began > $dead_ms / 100, 'the read has not waited'"
none_was_given_up 'on a busy disk'

slow_disk a $((dead_ms / 2 + 250))
slow_disk b $((dead_ms / 2 + 250))
timeout $((60 * patience)) qemu-io -f raw -c 'read 0 512' "$proxy_uri" ||
  fail 'the client does not get the volume'
grep -q 'holder of the volume is being recorded' "$dir/a.log" ||
  fail 'the disks were too fast for this test'
none_was_given_up 'when a client started'
