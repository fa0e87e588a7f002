#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Clients that hang up while they wait for a silent backup end their own
# connections and nothing else, also when the clock is set back meanwhile: one
# that is connecting at once, one that has written when the backup answers.  The
# log has one line for each.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command ss

add_preload clock
start_nodes dead=20000
choose_primary a

# has_clients N: so many are connected to a, or have hung up unnoticed.
has_clients ()
{
  [ "$(ss -Htn state established state close-wait \
         sport = ":${nbd_port[a]}" | wc -l)" = "$1" ]
}

# start_client: it connects, and writes eight times as soon as $dir/go is there.
start_client ()
{
  /usr/bin/python3 -c '
import nbd, os, sys, time
h = nbd.NBD()
h.connect_uri(sys.argv[1])
while not os.path.exists(sys.argv[2]): time.sleep(0.01)
data = nbd.Buffer.from_bytearray(bytearray(b"1" * 4096))
for i in range(8): h.aio_pwrite(data, i * 4096)
while h.aio_in_flight() > 0: h.poll(-1)' "$(node_uri a)" "$dir/go" &
  tracked+=("$!")
  clients+=("$!")
}

wait_for 10 'has_clients 0'
start_client
wait_for 10 '[ "$(node_status a .connections)" = 1 ]'
kill_node b STOP
start_client
wait_for 10 'has_clients 2' || fail 'the second client does not connect'
touch "$dir/go"
wait_for 10 '[ "$(node_status a .in_flight)" = 8 ]' ||
  fail 'the writes do not come'
kill -KILL "${clients[@]}"
wait_for 10 'has_clients 1' || fail 'the connecting one does not end'
[ "$(node_state a)" = primary ] || fail "a is $(node_state a)"

kill_node b CONT
wait_for 10 'has_clients 0' || fail 'the one that has written does not end'
nbdsh "$(node_uri a)" 'h.pwrite(b"2" * 4096, 0)'
wait_insync
lines=$(grep -c 'aborting sleep' "$dir/a.log" || :)
[ "$lines" -le 2 ] || fail "$lines lines for two that have hung up"
[ "$(head -c 1 "$dir/a.img")" = 2 ] || fail 'the last write is not there'
identical
