#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An early write without room is kept, also across a crash of the proxy.  New
# writes and flushes fail until it is stored.  If the proxy is fenced with a
# backlog, its program gets errors, and the loss is a problem.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/write-back-functions.sh
. tests/e2e/lib/writer-functions.sh

require_root
at_exit 'umount -l "$dir/a" "$dir/b" 2> /dev/null'
start () { start_node "$1" file="$dir/$1/img" write-back=yes; }
for name in a b; do
  mkdir "$dir/$name"
  mount -t tmpfs -o size=80M none "$dir/$name" || skip 'cannot mount'
  start $name
done
wait_insync
start_write_back_proxy give-up=60s
start_program guest "$proxy_uri"
await_grant guest

problem () { proxy_status .unstored_problem; }

fill_disk a
fill_disk b
does guest 'write(9, "kept")'
for round in before-crash after-crash; do
  does guest 'h.flush()' ENOSPC
  does guest 'write(0, "refused")' ENOSPC
  does guest 'get(0)' grant
  [[ $(problem) == *'no space'*'do not reboot'* ]] || fail "$(problem)"
  [ $round = before-crash ] || break
  kill_nbdkit proxy
  start_write_back_proxy
  does guest "connect('$proxy_uri')"
done
empty_disk a
empty_disk b
wait_for 20 '[ "$(problem)" = null ]' || fail "$(problem)"
does guest 'h.flush()'
does guest 'get(9)' kept
wait_insync 60
[ "$(block_of "$dir/a/img" 9) $(block_of "$dir/b/img" 9)" = 'kept kept' ]

writes_early guest 9 lost
kill_nbdkit proxy STOP
kill_node "$second" STOP
kill_node "$first"
kill_node "$second"
start a
start b
wait_insync
start_host_proxy other
[[ $(send_claim "$(proxy_uri_of other)" fence) == *state=done* ]]
start_program next "$(proxy_uri_of other)"
does next 'put(9, "next")'
kill_nbdkit proxy CONT
does guest 'h.flush()' EIO
does guest 'get(9)' EIO
[[ $(send_claim "$proxy_uri" unstored) == *refused*lost_up_to_4096_bytes* ]] ||
  fail "$(problem)"
does next 'get(9)' next
end_program next
does guest 'h.shutdown()'
does guest "connect('$proxy_uri')"
does guest 'get(9)' next
does guest 'put(9, "again")'
