#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Ten volumes have idle clients.  When a machine with one node of each volume
# dies, the other nodes serve within two seconds, without any client request.
# First the backups die, then the primaries.
#
# Runs alone: it measures the time with the default timeouts.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

SIZE=16M
volumes=10
limit_ms=$((2000 * patience))

# start_one NAME PEER
start_one ()
{
  start_plugin "$1" --ip-addr=127.0.0.1 --port="${nbd_port[$1]}" \
    file="$dir/$1.img" size="$SIZE" control="$dir/$1.ctl" \
    listen=127.0.0.1:"${link_port[$1]}" peer=127.0.0.1:"${link_port[$2]}"
}

# time_failover SURVIVOR PID...: kills the processes, and prints the
# milliseconds until each node of the machine SURVIVOR serves alone.  A single
# process polls all nodes, to keep the overhead low.
time_failover ()
{
  /usr/bin/python3 - "$@" << END
import json, os, signal, socket, sys, time

def serves(n):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(f'$dir/{sys.argv[1]}{n}.ctl')
        s.sendall(b'{"command": "status"}\n')
        answer = s.makefile().readline()
    status = json.loads(answer)
    return status['serving'] and status['state'] == 'solo'

waiting = set(range($volumes))
took = {}
for pid in sys.argv[2:]:
    os.kill(int(pid), signal.SIGKILL)
killed = time.monotonic()
while waiting and time.monotonic() < killed + 20:
    for n in list(waiting):
        if serves(n):
            took[n] = int((time.monotonic() - killed) * 1000)
            waiting.remove(n)
    time.sleep(0.005)
print(*(took.get(n, 'never') for n in range($volumes)))
END
}

are_insync ()
{
  local n
  for ((n = 0; n < volumes; n++)); do
    [ "$(node_state "a$n")" = primary ] && [ "$(node_state "b$n")" = backup ] ||
      return 1
  done
}

for ((n = 0; n < volumes; n++)); do
  for node in "a$n" "b$n"; do
    free_port port
    nbd_port[$node]=$port
    free_port port
    link_port[$node]=$port
  done
  start_one "a$n" "b$n"
  start_one "b$n" "a$n"
  start_proxy_to "p$n" "$(proxied_uri "a$n")" "$(proxied_uri "b$n")" -- \
    state="$dir/p$n.state"
done

# Each client reads once, like a kernel that scans for partitions.
/usr/bin/python3 -c "
import nbd, os, time
clients = []
for n in range($volumes):
    h = nbd.NBD()
    h.connect_uri(f'nbd+unix:///?socket=$dir/p{n}.sock')
    h.pread(4096, 0)
    clients.append(h)
open('$dir/connected', 'w').close()
while not os.path.exists('$dir/enough'):
    time.sleep(0.05)
for h in clients:
    h.pread(4096, 0)" &
clients=$!
tracked+=("$clients")
wait_for 30 "[ -e '$dir/connected' ]" || fail 'the clients are not served'

for machine in b a; do
  survivor=$(peer_of $machine)
  wait_for 60 are_insync || fail 'the nodes are not in sync'
  victims=()
  for ((n = 0; n < volumes; n++)); do
    victims+=("${pid[$machine$n]}")
  done
  took=$(time_failover "$survivor" "${victims[@]}")
  echo "without $machine, the volumes are served again after $took ms"
  for ms in $took; do
    [ "$ms" -le "$limit_ms" ] || fail "one failover took $ms ms"
  done
  for ((n = 0; n < volumes; n++)); do
    wait_nbdkit "$machine$n" || true
    start_one "$machine$n" "$survivor$n"
  done
done
touch "$dir/enough"
wait "$clients"
