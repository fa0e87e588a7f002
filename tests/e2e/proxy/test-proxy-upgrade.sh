#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# SIGUSR2 starts a live upgrade of duetproxy.  Its clients stay connected and
# see no error, even if no node serves at the time.  If the new program cannot
# run, the old one continues.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/http-functions.sh
require_command curl

# Replaces the program file, and waits until the process runs the new file.
upgrade ()
{
  cp "$BUILD/duetproxy" "$dir/new"
  mv "$dir/new" "$dir/duetproxy"
  kill -USR2 "${pid[proxy]}"
  wait_for 20 "[ /proc/${pid[proxy]}/exe -ef $dir/duetproxy ]" ||
    fail 'the proxy still runs the old program'
}

mkdir "$dir/memory"
cp "$BUILD/duetproxy" "$dir/duetproxy"
start_nodes
rm -f "$dir/proxy.sock"
start_server_of "$dir/duetproxy" proxy -U "$dir/proxy.sock" \
  node="$(proxied_uri a)" node="$(proxied_uri b)" state="$dir/memory/state" \
  "$(http_of proxy)"
start_writer connections=4 depth=8
for round in $(seq "$(short_or_long 1 3)"); do
  upgrade
  wait_written 100
done

# While no node serves, waiting requests are passed on to the new program.
# Unflushed writes cannot be passed on, so they prevent the upgrade.
wait_primary
kill_nodes
if [ "$DURABILITY" = flush ]; then
  kill -USR2 "${pid[proxy]}"
  wait_grep 'no node has answered a flush' "$dir/proxy.log"
else
  upgrade
  upgrade
fi
start_node a
start_node b
wait_written 100
wait_insync
# A new session records the generation of the resync.  If the proxy learned of
# it later, its answers would wait for the state file.
upgrade
wait_written 100

# The upgrade is refused if the state file cannot be written, or if the new
# program does not work.
old=$(stat -Lc %i "/proc/${pid[proxy]}/exe")
mv "$dir/memory" "$dir/elsewhere"
kill -USR2 "${pid[proxy]}"
wait_for 20 'grep -q "state= file: the old program keeps" "$dir/proxy.log"'
wait_written 100
[ "$(http_status proxy healthz)" = 503 ] || fail "$(http_get proxy healthz)"
mv "$dir/elsewhere" "$dir/memory"
wait_for 10 '[ "$(http_status proxy healthz)" = 200 ]' ||
  fail "$(http_get proxy healthz)"
printf '#!/bin/sh\nexit 1\n' > "$dir/new"
chmod +x "$dir/new"
mv "$dir/new" "$dir/duetproxy"
kill -USR2 "${pid[proxy]}"
wait_for 20 'grep -q "does not accept this command line" "$dir/proxy.log"'
wait_written 100
[ "$(stat -Lc %i "/proc/${pid[proxy]}/exe")" = "$old" ] ||
  fail 'the running program has changed'
stop_writer
verify_both
if grep 'another proxy with the same state' "$dir"/*.log; then
  fail 'the upgraded proxy is mistaken for a clone'
fi
stop_nbdkit proxy
