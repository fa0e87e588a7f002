#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If a client's machine dies silently, the node and the proxy close its
# connections within two minutes.  This holds for idle connections and for those
# with unsent replies.  A live client that reads no replies for as long keeps
# its connection.
#
#   clients [namespace: 10.9.0.2] -- veth -- a, proxy [namespace: 10.9.0.1]
#   slow client: in the namespace of a, with the address 10.9.0.1
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/cable-functions.sh

require_command ss
servers=duet-servers-$$
side=duet-clients-$$

lay_cable $servers $side

# connect NAMESPACE NAME PORT READS: starts a client that sends READS reads of 1
# MiB.  It receives no reply until $dir/go exists.
connect ()
{
  ip netns exec "$1" /usr/bin/python3 - "$dir/$2" "$3" "$4" "$dir/go" \
    > "$dir/$2.log" 2>&1 << 'END_OF_CLIENT' &
import nbd, os, sys, time
ready, port, reads, go = sys.argv[1:]
h = nbd.NBD ()
h.connect_tcp ("10.9.0.1", port)
data = [nbd.Buffer (1 << 20) for _ in range (int (reads))]
for i, part in enumerate (data):
    h.aio_pread (part, i << 20)
while h.aio_in_flight () > 0 and h.aio_get_direction () & 2:
    h.poll (100)
open (ready, "w").close ()
while not os.path.exists (go):
    time.sleep (0.1)
while h.aio_in_flight () > 0:
    h.poll (-1)
assert all (part.to_bytearray () == b"x" * (1 << 20) for part in data)
h.pread (1, 0)
END_OF_CLIENT
  tracked+=("$!")
  wait_for 20 "[ -e '$dir/$2' ]" || fail "$2: $(cat "$dir/$2.log")"
}

# Counts the servers' connections to the dead machine.
count_dead ()
{
  ip netns exec $servers ss -Htn state established dst 10.9.0.2 | wc -l
}

free_port tcp_port
run_in=(ip netns exec "$servers")
start_node a --ip-addr=10.9.0.1 peer=none insecure=yes
start_duetproxy proxy -i 10.9.0.1 -p "$tcp_port" insecure=yes \
  node="nbd://10.9.0.1:${nbd_port[a]}"
ip netns exec $servers /usr/bin/python3 -c "
import nbd
h = nbd.NBD ()
h.connect_tcp ('10.9.0.1', '$tcp_port')
for i in range (16):
    h.pwrite (b'x' * (1 << 20), i << 20)"

for port in "${nbd_port[a]}" "$tcp_port"; do
  connect $side "idle-$port" "$port" 0
  connect $side "busy-$port" "$port" 16
  connect $servers "slow-$port" "$port" 16
  slow+=("$!")
done
[ "$(count_dead)" = 4 ] || fail "$(count_dead) connections"

ip -n $side link set veth down
began=$(now_ms)
slack=1 wait_for 110 '[ "$(count_dead)" = 0 ]' ||
  fail "$(ip netns exec $servers ss -tnoi dst 10.9.0.2)"
[ $(($(now_ms) - began)) -gt 20000 ] || fail 'a short outage ends connections'

touch "$dir/go"
for client in "${slow[@]}"; do
  wait "$client" || fail "a slow client: $(cat "$dir"/slow-*.log)"
done
