#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A filter of nbdkit works in front of the proxy, as in duetproxy(1), and its
# client notices no failover.  A proxy with -r refuses writes.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes
choose_primary a
start_proxy
start_nbdkit part -U "$dir/part.sock" --filter=offset nbd \
  socket="$dir/proxy.sock" offset=1000 range=4096
nbdsh "$(proxy_uri_of part)" "
assert h.get_size() == 4096
h.pwrite(b'filtered' * 512, 0)"
kill_node a
nbdsh "$(proxy_uri_of part)" "assert h.pread(4096, 0) == b'filtered' * 512"
stop_nbdkit part
start_node a
wait_insync
stop_nbdkit proxy

start_proxy -r
nbdsh "$proxy_uri" '
assert h.is_read_only()
assert h.pread(8, 1000) == b"filtered"'
stop_nbdkit proxy
identical
