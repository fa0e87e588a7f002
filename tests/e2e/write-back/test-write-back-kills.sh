#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A write with an early answer survives the death of the proxy, the nodes and
# its program in each combination, and a stop or a reload of the proxy.  The
# setting changes while a program writes.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/write-back-functions.sh
. tests/e2e/lib/writer-functions.sh

start () { start_lossy_node "$1" write-back="${2:-yes}"; }

start a
start b
wait_insync
start_write_back_proxy
start_program guest "$proxy_uri"

# has_everywhere BLOCK TEXT
has_everywhere ()
{
  does guest "get($1)" "$2"
  does guest 'h.flush()'
  wait_insync
  [ "$(block_of "$dir/a.img" "$1") $(block_of "$dir/b.img" "$1")" = "$2 $2" ]
}

# The frozen primary takes the write in its socket along.  The nodes also lose
# the older write, which they have answered.
for victims in first 'first second' 'proxy first' 'proxy first second' \
               'guest proxy first second'; do
  text=${victims// /-}
  await_grant guest
  does guest "write(2, 'older-$text')"
  does guest 'get(2)' "older-$text"
  wait_primary
  kill_node "$first" STOP
  does guest "write(1, '$text')"
  [[ $victims != *second ]] || kill_node "$second" STOP
  for victim in $victims; do
    case $victim in
      guest) kill_program guest ;;
      proxy) kill_nbdkit proxy ;;
      *) cut_power "${!victim}" ;;
    esac
  done
  start "$first"
  [[ $victims != *second ]] || start "$second"
  case $victims in
    guest*)
      start_write_back_proxy
      wait_for 20 "[ \"\$(block_of $dir/$first.img 1)\" = $text ]" ||
        fail 'the write of an ended program waits for the next one'
      start_program guest "$proxy_uri"
      ;;
    proxy*)
      start_write_back_proxy
      does guest "connect('$proxy_uri')"
      ;;
  esac
  has_everywhere 1 "$text"
  has_everywhere 2 "older-$text"
done

# The state file cannot be saved, so the proxy's next process knows nothing of
# the node that has flushed alone.  It must still have the write.
await_grant guest
wait_primary
does guest "write(1, 'unsaved')"
does guest 'get(1)' unsaved
rm -f "$dir/proxy.state.new"
mkdir "$dir/proxy.state.new"
flushes=$(node_status "$first" .requests.flush.count)
kill_node "$second"
wait_for 30 '(($(node_status "$first" .requests.flush.count) > flushes))' ||
  fail 'the proxy does not flush'
sleep 0.5
kill_nbdkit proxy
rmdir "$dir/proxy.state.new"
: > "$dir/proxy.log"
start_write_back_proxy
grep 'last process are sent again' "$dir/proxy.log" || fail 'the ring is empty'
start "$second"
does guest "connect('$proxy_uri')"
has_everywhere 1 unsaved

# A reload is refused, and a stop waits.
writes_early guest 1 stop
! "$DUETPROXY" --reload="${pid[proxy]}" || fail 'a reload ignores the backlog'
kill -TERM "${pid[proxy]}"
sleep 1
is_alive "${pid[proxy]}" || fail 'the stop does not wait'
kill_node "$first" CONT
wait_nbdkit proxy
wait_for 20 '[ "$(block_of "$dir/$second.img" 1)" = stop ]'
start_write_back_proxy
does guest "connect('$proxy_uri')"
await_grant guest
does guest 'write(1, "reload")'
"$DUETPROXY" --reload="${pid[proxy]}"
has_everywhere 1 reload

# Without the setting, no write from the ring may come back after a crash.
await_grant guest
does guest 'write(1, "ring")'
for name in a b; do
  stop_node $name
  start $name no
  wait_insync
done
does guest 'write(1, "newer")'
[ "$(proxy_status .write_back)" = false ]
kill_nbdkit proxy
start_write_back_proxy
does guest "connect('$proxy_uri')"
has_everywhere 1 newer
for name in a b; do
  stop_node $name
  start $name yes
  wait_insync
done
await_grant guest
identical
