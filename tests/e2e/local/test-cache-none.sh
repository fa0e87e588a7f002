#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With cache=none, a direct read returns what writes of any alignment have left
# in the page cache, and that cache stays small.  The option can be changed on
# one node at a time.  If it cannot work, the node says so once.
SIZE=128M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command fincore

cached_mib () { echo $(($(fincore -bno RES "$dir/$1.img") >> 20)); }

# exercise SEED: compares random requests with the file "model".
exercise ()
{
  nbdsh "$proxy_uri" "
import mmap, random
random.seed($1)
model = mmap.mmap(os.open('$dir/model', os.O_RDWR), 0)
assert h.pread(len(model), 0) == model[:]
for _ in range(200):
    unit = random.choice((1, 512, 4096))
    length = unit * random.choice((1, 3, 200))
    at = random.randrange(0, len(model) - length, unit)
    if random.random() < 0.2:
        model[at:at + length] = bytes(length)
        h.zero(length, at)
    else:
        model[at:at + length] = random.randbytes(length)
        h.pwrite(model[at:at + length], at)
    begin, end = at & -4096, (at + length + 4095) & -4096
    assert h.pread(end - begin, begin) == model[begin:end], (at, length)
    assert h.pread(length, at) == model[at:at + length], (at, length)
h.flush()"
}

start_node a cache=none
! grep 'cache=none has no effect' "$dir/a.log" || skip 'no direct I/O here'
start_node b cache=none
wait_insync
choose_primary a
start_proxy

nbdsh "$proxy_uri" '
for mib in range(4, 128):
    h.pwrite(bytes([mib]) * (1 << 20), mib << 20)
    if mib % 8 == 7:
        h.flush()
reads = [(mib, nbd.Buffer(4096)) for mib in range(4, 128) for _ in range(4)]
cookies = [h.aio_pread(buffer, mib << 20) for mib, buffer in reads]
for mib in range(4, 128):
    assert h.pread(1 << 20, mib << 20) == bytes([mib]) * (1 << 20)
for cookie, (mib, buffer) in zip(cookies, reads):
    while not h.aio_command_completed(cookie):
        h.poll(-1)
    assert buffer.to_bytearray() == bytes([mib]) * 4096'
for name in a b; do
  wait_for 10 "[ \$(cached_mib $name) -le 64 ]" ||
    fail "$name has $(cached_mib "$name") MiB in the page cache"
done
dd if="$dir/a.img" iflag=nocache count=0 status=none
nbdsh "$proxy_uri" 'h.pread(16 << 20, 64 << 20)'
[ "$(cached_mib a)" -lt 8 ] || fail 'the read was not direct'

truncate -s 4M "$dir/model"
seed=0
for cache in default none; do
  for name in a b; do
    stop_node "$name"
    exercise $((seed++))
    start_node "$name" cache="$cache"
    wait_insync
  done
done
exercise "$seed"
cmp "$dir/a.img" "$dir/b.img"

memory=$(mktemp -d /dev/shm/duet-test.XXXXXX)
at_exit "rm -r '$memory'"
stop_node b
start_node b cache=none file="$memory/img"
exercise 9
wait_insync
cmp "$dir/a.img" "$memory/img"
[ "$(grep -c 'cache=none has no effect.*in memory' "$dir/b.log")" = 1 ] ||
  fail 'the node does not say once that the option has no effect'
