#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nothing overtakes a write with an early answer.  A snapshot, a resize, a take
# and another client wait for it, also at a new primary.  Its program may have
# ended.  The grant returns when they are done.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/write-back-functions.sh
. tests/e2e/lib/snapshot-functions.sh

LOCAL=with-port
start_nodes write-back=yes
start_write_back_proxy
start_host_proxy other
other=$(proxy_uri_of other)
start_program guest "$proxy_uri"

# read_block URI: prints the text of block 1.
read_block ()
{
  nbdsh "$1" 'print(h.pread(4096, 4096).decode().strip("\0 "))
h.shutdown()'
}

# hide_write TEXT: only the frozen proxy has this write.  The node that has
# given the grant is a new process.
hide_write ()
{
  writes_early guest 1 "$1"
  kill_nbdkit proxy STOP
  kill_node "$second" STOP
  kill_node "$first"
  kill_node "$second"
  start_nodes write-back=yes
  wait_primary
}

# waits_for_proxy COMMAND...: it ends only after the proxy continues.
waits_for_proxy ()
{
  "$@" > "$dir/result" &
  local waiter=$!
  tracked+=("$waiter")
  sleep 1
  is_alive $waiter || fail "$* does not wait: $(cat "$dir/result")"
  kill_nbdkit proxy CONT
  wait $waiter
}

hide_write snapshot
waits_for_proxy snapshot "$second" create one
for name in a b; do
  [ "$(read_block "$(node_uri $name)/snapshot/one")" = snapshot ]
done

hide_write resize
waits_for_proxy ctl "$first" resize 128M
does guest 'get(1)' resize

hide_write plain
waits_for_proxy read_block "$(node_uri "$first")"
[ "$(cat "$dir/result")" = plain ]

hide_write proxied
waits_for_proxy read_block "$other"
[ "$(cat "$dir/result")" = proxied ]

# The same node recalls its grant.  While another client is connected, it sees
# each answered write.
await_grant guest
start_program reader "$other"
does reader 'get(1)' proxied
for round in {1..20}; do
  does guest "write(1, 'round$round')"
  [ "$(proxy_status '.write_back, .backlog_bytes' | xargs)" = 'false 0' ]
  does reader 'get(1)' "round$round"
done
end_program reader

hide_write taken
waits_for_proxy send_claim "$other" take
grep -q state=done "$dir/result" || fail "$(cat "$dir/result")"
[ "$(read_block "$other")" = taken ]
does guest 'put(1, "fenced")' EIO
end_program guest

start_program guest "$proxy_uri"
hide_write ended
kill_program guest
waits_for_proxy nbdsh "$other" '
assert h.pread(5, 4096) == b"ended"
h.pwrite(b"next", 8192)
h.shutdown()'

start_program guest "$proxy_uri"
writes_early guest 1 released
kill_program guest
send_claim "$proxy_uri" release > "$dir/result" &
tracked+=("$!")
sleep 0.5
kill_node "$first" CONT
wait $!
grep -q state=done "$dir/result" || fail "$(cat "$dir/result")"
[ "$(read_block "$other")" = released ]
[ "$(proxy_status .unstored_problem)" = null ]
identical
