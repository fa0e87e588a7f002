#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The restart of a proxy, or of a node with a direct client, gives QEMU no I/O
# error.  This holds for a busy client, and for a request that has to wait.
. "$(dirname "$0")/../lib/functions.sh"

require_command qemu-io stdbuf

# start_guest OPTIONS: QEMU writes, with eight requests in flight.
start_guest ()
{
  local round
  round=$(printf 'aio_write %dM 4k\n' {1..8}; echo aio_flush)
  : > "$dir/guest"
  stdbuf -oL qemu-io --image-opts "driver=nbd,reconnect-delay=600,$1" \
    < <(yes "$round" || true) >> "$dir/guest" 2>&1 &
  guest=$!
  tracked+=("$guest")
  guest_continues
}

stop_guest ()
{
  kill -KILL "$guest"
  wait "$guest" 2> /dev/null || true
}

guest_continues ()
{
  local before
  before=$(grep -c wrote "$dir/guest") || true
  wait_for 30 '[ "$(grep -c wrote "$dir/guest")" -gt $((before + 16)) ]'
  ! grep -m 1 failed "$dir/guest" || fail 'the guest has seen an error'
}

# The guest's log has not grown for a while, so its requests are in flight.
guest_waits ()
{
  wait_for 30 'size=$(stat -c %s "$dir/guest"); sleep 0.1
               [ "$(stat -c %s "$dir/guest")" = "$size" ]'
}

rounds=$(short_or_long 3 30)
start_node a dead=60000
start_node b dead=60000
wait_insync

echo 'A proxy'
start_proxy state="$dir/state" timeout=60000
start_guest "server.type=unix,server.path=$dir/proxy.sock"
for ((round = 0; round <= rounds; round++)); do
  if ((round == 0)); then
    kill_node a STOP
    kill_node b STOP
    guest_waits
  fi
  stop_nbdkit proxy
  kill_node a CONT
  kill_node b CONT
  start_proxy state="$dir/state" timeout=60000
  guest_continues
done
stop_guest
stop_nbdkit proxy

echo 'A node with a direct client'
wait_primary
start_guest \
  "server.type=inet,server.host=127.0.0.1,server.port=${nbd_port[$first]}"
for ((round = 0; round <= rounds; round++)); do
  if ((round == 0)); then
    kill_node "$second" STOP
    guest_waits
  fi
  stop_node "$first"
  kill_node "$second" CONT
  start_node "$first" dead=60000
  wait_insync
  # The peer may have become the primary.
  [ "$(primary)" = "$first" ] || ctl "$first" switchover
  guest_continues
done
