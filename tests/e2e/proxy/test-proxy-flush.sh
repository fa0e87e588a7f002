#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The proxy answers a flush itself if the nodes have durability=write.  If they
# are restarted with durability=flush, each flush reaches them again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

flushes ()
{
  node_status "$first" .requests.flush.count
}

# Sets $forwarded to the number of ten flushes that have reached the primary.
flush_ten_times ()
{
  local before
  nbdsh "$proxy_uri" 'h.pread(512, 0)'
  wait_primary
  before=$(flushes)
  nbdsh "$proxy_uri" '
for n in range(10):
    h.pwrite(b"x" * 512, n * 512)
    h.flush()'
  forwarded=$(($(flushes) - before))
}

start_nodes durability=write
start_proxy
flush_ten_times
[ "$forwarded" -eq 0 ] || fail "durability=write: $forwarded flushes"

stop_node "$second"
stop_node "$first"
start_nodes durability=flush
flush_ten_times
[ "$forwarded" -ge 10 ] || fail "durability=flush: $forwarded flushes"
[ "$(node_status "$first" .unflushed_bytes)" = 0 ] ||
  fail 'writes are unflushed after a flush'
