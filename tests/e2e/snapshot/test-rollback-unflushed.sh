#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With clients=one, a proxy that has missed a rollback does not send its
# unflushed writes into the restored volume.  It refuses the client that has
# used the replaced content, and serves new clients.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

start_nodes clients=one
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" a 0 2
wait_primary
snapshot "$first" create old

# The switchover ends the session of the frozen proxy.
roll_back ()
{
  wait_primary
  wait_for 20 "ctl $second switchover --to=this" || fail "$(cat "$dir/says")"
  wait_for 20 "ctl $second snapshot rollback old" || fail "$(cat "$dir/says")"
  kill_nbdkit proxy CONT
}

echo 'The client has ended'
nbdsh "$proxy_uri" "h.pwrite(b'b' * (1 << 20), 0)
$(python_stop "${pid[proxy]}")
os._exit(0)"
roll_back
contains "$proxy_uri" 0 aa

echo 'The client still runs'
nbdsh "$proxy_uri" "h.pwrite(b'c' * (1 << 20), 0)
$(python_stop "${pid[proxy]}")
open('$dir/frozen', 'w').close()
try:
    h.pwrite(b'd' * (1 << 20), 1 << 20)
except nbd.Error:
    h.shutdown()
else:
    sys.exit('the client has written to the restored volume')" &
client=$!
tracked+=("$client")
wait_for 20 "[ -e '$dir/frozen' ]" || fail 'the client has not written'
roll_back
wait "$client" || fail 'the client was not refused'
contains "$proxy_uri" 0 aa

echo 'The proxy is connected during the rollback'
fill "$proxy_uri" e 0 1
wait_primary
wait_for 20 "ctl $first snapshot rollback old" || fail "$(cat "$dir/says")"
fill "$proxy_uri" f 1 1
contains "$proxy_uri" 0 af
wait_insync
identical
