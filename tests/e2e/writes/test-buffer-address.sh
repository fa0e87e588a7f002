#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# nbdkit's buffers for large requests do not all begin 16 bytes after the start
# of a page.  That would halve the throughput of reads on some processors; see
# nbdkit-plugin/heap.c.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
[ -z "$SAN" ] || skip 'sanitizers have their own malloc'
require_command strace

start_nodes
choose_primary a
# A thread uses the same buffer for reads and writes, but strace shows its
# address only for writes.
strace -f -e trace=pwrite64 -e raw=pwrite64 -o "$dir/trace" -p "${pid[a]}" \
  2> "$dir/strace.log" &
tracer=$!
tracked+=("$tracer")
wait_for 5 'grep -q attached "$dir/strace.log"' ||
  skip 'strace cannot attach here'
nbdsh "$(node_uri a)" "
for i in range (32):
    h.aio_pwrite (nbd.Buffer.from_bytearray (bytearray (b'x' * (1 << 20))),
                  i << 20, completion=lambda error: 1)
while h.aio_in_flight () > 0:
    h.poll (-1)"
kill "$tracer"
wait "$tracer" || true

# The store writes 64 KiB at a time.
all=$(grep -c ', 0x[0-9a-f]*, 0x10000, ' "$dir/trace")
slow=$(grep -c ', 0x[0-9a-f]*010, 0x10000, ' "$dir/trace" || true)
[ "$all" -ge 512 ] || fail "strace has seen only $all writes"
[ "$slow" -lt $((all / 2)) ] || fail "$slow of $all addresses end with 010"
