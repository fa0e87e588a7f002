#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With write-back=yes, the proxy answers a write that no node has, but only if
# its program flushes.  Reads, flushes and FUA wait for the nodes.  Requests
# keep their order, and neighbouring writes are merged.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/write-back-functions.sh

for wrong in durability=write clients=any; do
  "$NBDKIT" -U - "$DUET" file="$dir/wrong.img" peer=none write-back=yes \
    durability=flush $wrong --run true 2> "$dir/says" &&
    fail "write-back=yes starts with $wrong"
done
grep -q 'write-back=yes needs clients=one' "$dir/says" ||
  fail "$(cat "$dir/says")"

start_nodes write-back=yes
start_write_back_proxy

# waits_for_node PROGRAM CALL [RESULT]: while the primary is frozen.
waits_for_node ()
{
  begins "$1" "$2"
  wait_for 20 '[ "$(proxy_status .unanswered)" -gt 0 ]'
  sleep 0.3
  still_waits "$1"
  kill_node "$first" CONT
  ends_with "$1" "${3:-ok}"
}

start_program careless "$proxy_uri"
for block in 1 2 3; do
  does careless "write($block, 'careless')"
done
wait_primary
kill_node "$first" STOP
waits_for_node careless 'write(1, "careless")'
end_program careless

start_program guest "$proxy_uri"
writes_early guest 1 flushed
waits_for_node guest 'h.flush()'
[ "$(block_of "$dir/$second.img" 1)" = flushed ]
writes_early guest 1 read
waits_for_node guest 'get(1)' read
writes_early guest 1 early
waits_for_node guest 'write(2, "fua", nbd.CMD_FLAG_FUA)'
end_program guest

node_writes () { node_status "$first" .requests.write.count; }
before=$(node_writes)
nbdsh "$proxy_uri" '
for block in range(4000):
    h.pwrite(b"s" * 4096, block * 4096)
    if block % 100 == 0:
        h.flush()
h.flush()
h.shutdown()'
(($(node_writes) - before < 3900)) || fail 'no writes were merged'

nbdsh "$proxy_uri" "
import random
random.seed(1)
size = 1 << 20
model = bytearray(h.pread(size, 0))
at = 0
for step in range(6000):
    length = random.choice((1, 512, 4096, 4096, 5000, 200000))
    if random.random() < 0.4 or at + length > size:
        at = random.randrange(size - length)
    kind = random.random()
    if kind < 0.7:
        model[at:at + length] = data = random.randbytes(length)
        h.pwrite(data, at)
        at += length
    elif kind < 0.75:
        model[at:at + length] = bytes(length)
        h.zero(length, at)
    elif kind < 0.78:
        h.flush()
        for name in 'ab':
            with open(f'$dir/{name}.img', 'rb') as copy:
                assert copy.read(size) == model, (step, name)
    else:
        back = max(0, at - length)
        assert h.pread(length, back) == model[back:back + length], step
h.shutdown()"
stop_nbdkit proxy
[ ! -e "$ring" ] || fail 'the ring outlives a clean stop'
identical
