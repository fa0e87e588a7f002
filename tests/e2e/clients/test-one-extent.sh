#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# QEMU asks for one extent at a time.  The node then searches no further ones,
# on the NBD port and on the local socket, and counts no error.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command strace
EXTENTS=200

start_nodes
choose_primary a
start_proxy
nbdsh "$proxy_uri" "
for number in range($EXTENTS):
    h.pwrite(b'x' * 65536, number << 17)
h.flush()"

strace -f -e trace=lseek -o "$dir/seeks" -p "${pid[a]}" 2> "$dir/strace.log" &
tracer=$!
tracked+=("$tracer")
wait_grep attached "$dir/strace.log" || skip 'strace cannot attach'
for uri in "$(node_uri a)" "$proxy_uri"; do
  /usr/bin/python3 -c "
import nbd
h = nbd.NBD()
h.add_meta_context('base:allocation')
h.connect_uri('$uri')
for number in range(2 * $EXTENTS - 1):
    found = []
    h.block_status(h.get_size() - (number << 16), number << 16,
                   lambda context, at, entries, error: found.extend(entries),
                   nbd.CMD_FLAG_REQ_ONE)
    assert found == [65536, number % 2 * 3], (number, found)"
done
kill "$tracer"
wait "$tracer" || true
seeks=$(grep -c SEEK_ "$dir/seeks")
((seeks <= 16 * EXTENTS)) || fail "$seeks searches for $((4 * EXTENTS)) extents"
[ "$(node_status a .requests.extents.errors)" = 0 ] ||
  fail "$(node_status a .requests.extents)"
