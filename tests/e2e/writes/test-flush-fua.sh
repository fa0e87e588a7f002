#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With durability=flush, a write, trim or zeroing with FUA makes itself and all
# earlier writes durable on both nodes.  The proxy does not resend an earlier
# write over it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh

start_both ()
{
  start_lossy_node a flush-every=3600
  start_lossy_node b flush-every=3600
  wait_insync 60
}

run ()
{
  /usr/bin/python3 -m nbd -u "$proxy_uri" -c "$1" || fail "$1"
}

start_both
start_proxy state="$dir/proxy.state"
for request in 'pwrite(bytes(4096)' 'zero(4096' 'trim(4096'; do
  run "h.pwrite(b'x' * 8192, 0); h.$request, 0, nbd.CMD_FLAG_FUA)"
  kill -STOP "${pid[a]}" "${pid[b]}"
  cut_power a
  cut_power b
  ! has_cut_unsynced_data || fail "$request) has left data that is not durable"
  start_both
  run 'assert h.pread(8192, 0) == bytes(4096) + b"x" * 4096'
done
