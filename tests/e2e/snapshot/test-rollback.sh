#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl snapshot rollback restores a snapshot's content on both nodes, and the
# rollback can be undone.  It is refused while a client is connected.  A proxy
# without clients does not prevent it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command nbdcopy
SIZE=24M

rollback ()
{
  ctl a snapshot rollback "$1" --from="$(node_uri a)" --from="$(node_uri b)" \
    "${@:2}"
}

# is_now FILE: checks that the volume equals FILE, on both nodes.
is_now ()
{
  nbdcopy "$(node_uri a)" "$dir/now.raw"
  cmp "$dir/now.raw" "$1" || fail "the volume differs from $1"
  identical
}

start_node a
start_node b
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(8388608), 1048576 + 5)'
wait_insync
nbdcopy "$(node_uri a)" "$dir/old.raw"
ctl a snapshot create old || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" '
h.pwrite(os.urandom(300000), 777)
h.trim(2000000, 3000000)
h.pwrite(os.urandom(500000), 20000000)'
nbdcopy "$(node_uri a)" "$dir/new.raw"

nbdsh "$(node_uri a)" "
open('$dir/connected', 'w').close()
while not os.path.exists('$dir/enough'): time.sleep(0.05)" &
tracked+=($!)
wait_for 10 "[ -e '$dir/connected' ]" || fail 'the client did not connect'
! rollback old || fail 'rolled back while a client was connected'
grep -q 'clients are connected: 127.0.0.1\.' "$dir/says" ||
  fail "$(cat "$dir/says")"
ctl a status
grep -q '^clients  *127.0.0.1$' "$dir/says" || fail "$(cat "$dir/says")"
touch "$dir/enough"
wait "$!"

# The same with an idle client of a proxy.  Then that client disconnects.
start_proxy
nbdsh "$proxy_uri" "
open('$dir/idle', 'w').close()
while not os.path.exists('$dir/go'): time.sleep(0.05)" &
client=$!
tracked+=("$client")
wait_for 10 "[ -e '$dir/idle' ]" || fail 'the client did not connect'
! rollback old || fail 'rolled back while a client of a proxy was connected'
[ -z "$LOCAL" ] && named=127.0.0.1 || named="duetproxy (process ${pid[proxy]})"
grep -qF "clients are connected: $named." "$dir/says" ||
  fail "$(cat "$dir/says")"
touch "$dir/go"
wait "$client"

rollback old || fail "$(cat "$dir/says")"
safety=$(awk '/^To undo that: duetctl snapshot rollback / { print $7 }' \
           "$dir/says")
is_now "$dir/old.raw"
rollback "$safety" || fail "$(cat "$dir/says")"
is_now "$dir/new.raw"
[ "$(node_status a '.connections - .idle_connections')" = 0 ] ||
  fail "the idle proxy counts as a client: $(node_status a .active_clients)"
nbdcopy "$proxy_uri" "$dir/now.raw"
cmp "$dir/now.raw" "$dir/new.raw"
stop_nbdkit proxy
ctl_refused 'there is no snapshot' a snapshot delete none
! rollback none || fail 'rolled back to a missing snapshot'
! nbdsh "$(node_uri a)/rollback/old" 'pass' 2> "$dir/says" ||
  fail 'the rollback export opens although no rollback is running'
grep -q 'not being rolled back to that' "$dir/a.log" ||
  fail 'the log does not give the reason'
ctl a snapshot list
[ "$(grep -c before-rollback "$dir/says")" = 2 ] || fail "$(cat "$dir/says")"
is_now "$dir/new.raw"

# Interrupt a rollback while the peer is down.  Clients are refused until the
# same command is run again, even after both nodes have crashed and restarted.
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(12582912), 4194304)'
stop_node a
start_node a --filter=delay delay-write=600
wait_insync
wait_for 20 'ctl a switchover --to=this' || fail "$(cat "$dir/says")"
nbdcopy "$(node_uri a)" "$dir/newest.raw"
kill_node b
wait_for 10 'ctl a promote --force' || fail "$(cat "$dir/says")"
"$DUETCTL" -s "$dir/a.ctl" snapshot rollback old --from="$(node_uri a)" \
  > "$dir/says" 2>&1 &
tracked+=($!)
wait_for 20 "node_status a .reason | grep 'is being rolled back.*(to old)'" ||
  fail "$(cat "$dir/says")"
refused ()
{
  ! nbdsh "$1" 'pass' > "$dir/says" 2>&1 ||
    fail 'a partly rolled back volume is served'
}
refused "$(node_uri a)"
kill -KILL "$!"
wait "$!" 2> /dev/null || true
is_interrupted ()
{
  wait_for 20 "node_status $1 .reason | grep 'was interrupted.*(to old)'" ||
    fail "$(node_status "$1" .reason)"
  [ "$(node_status "$1" .healthy)" = false ] ||
    fail 'the node is reported as healthy'
  refused "$(node_uri "$1")"
}
is_interrupted a
start_node b
wait_insync
kill_nodes
start_node a
start_node b
wait_insync
is_interrupted a
wait_for 10 '[ "$(node_status b .snapshots.rollback)" = old ]' ||
  fail 'b does not report the rollback'
ctl_refused 'being rolled back to' a snapshot delete old
rollback old || fail "$(cat "$dir/says")"
safety=$(awk '/^To undo that: duetctl snapshot rollback / { print $7 }' \
           "$dir/says")
is_now "$dir/old.raw"
rollback "$safety" || fail "$(cat "$dir/says")"
is_now "$dir/newest.raw"
[ "$(node_status b .snapshots.rollback)" = null ] ||
  fail 'b still reports a rollback'
