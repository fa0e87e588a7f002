#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The path between a proxy and its node begins to drop large packets, in one
# direction.  The other node takes over.  If there is none, the requests end
# with smaller packets.  The sender reports the address and the cause.  An
# outage of the whole path causes no such report.
#
# Without arguments, the test runs each case.
if [ $# = 0 ]; then
  cases=()
  for case in {writes,reads}\ {solo,pair} 'outage solo'; do
    # shellcheck disable=SC2086 # two words
    "$0" $case &
    cases+=($!)
  done
  status=0
  for case in "${cases[@]}"; do
    wait "$case" || status=$?
  done
  exit $status
fi
# shellcheck source=tests/e2e/lib/paths-functions.sh
. "$(dirname "$0")/../lib/paths-functions.sh"
. tests/e2e/lib/volume-functions.sh
require_command nft curl
SIZE=16M

lay_cables
# The filter must see each packet in its real size.
ip link set near1 mtu 9000 gso_max_segs 1
there ip link set far1 mtu 9000 gso_max_segs 1
in_switch ip link set near1 mtu 9000
in_switch ip link set far1 mtu 9000

# start_on NAME ADDRESS PARAMETER...
start_on ()
{
  start_plugin "$1" --ip-addr="$2" --port="${nbd_port[$1]}" size=$SIZE \
    file="$dir/$1.img" control="$dir/$1.ctl" insecure=yes dead=$silence_ms \
    "${@:3}"
}

# The proxy reaches b by cable 1.  The link has cable 2.
nodes=("nbd://10.9.1.2:${nbd_port[b]}")
link=(peer=none)
if [ "$2" = pair ]; then
  start_on a 127.0.0.1 listen=10.9.2.1:7000 peer=10.9.2.2:7000
  nodes+=("$(node_uri a)")
  link=(listen=10.9.2.2:7000 peer=10.9.2.1:7000)
fi
run_in=(nsenter -t "$far_end" -n)
start_on b 10.9.1.2 "${link[@]}"
run_in=()
if [ "$2" = pair ]; then
  wait_insync
  nbdsh "${nodes[0]}" pass
fi
wait_for 20 '[ "$(node_status b .serving)" = true ]'
start_proxy_to proxy "${nodes[@]}" -- state="$dir/state" http=127.0.0.1:8080

# drop COMMAND MATCH: the host of COMMAND drops these packets when they arrive.
drop ()
{
  "$1" nft "table ip mtu { chain in { type filter hook input priority 0;
                                      iifname { near1, far1 } $2 drop; }; }"
}

# The client writes and reads 64 KiB, until $dir/run is removed.
touch "$dir/run" "$dir/rounds"
nbdsh "$proxy_uri" "
while os.path.exists('$dir/run'):
    data = os.urandom(65536)
    h.pwrite(data, 0)
    assert h.pread(65536, 0) == data
    print('.', flush=True)
    time.sleep(0.05)" > "$dir/rounds" &
client=$!
tracked+=("$client")

continues ()
{
  local before
  before=$(wc -l < "$dir/rounds")
  wait_for 60 '[ "$(wc -l < "$dir/rounds")" -gt $((before + 3)) ]' ||
    fail "$1: the client hangs"
}

reports ()
{
  node_status b '.warnings[]'
  curl -s http://127.0.0.1:8080/status.json
}

continues "$1"
case $1 in
  writes)
    drop there 'meta length > 1500'
    expected='from the proxy to 10.9.1.2, .* the same MTU'
    ;;
  reads)
    drop env 'meta length > 1500'
    expected='to the client 10.9.1.1, .* the same MTU'
    ;;
  outage)
    for side in there env there; do
      lost=$(grep -c ' lost: ' "$dir/proxy.log") || true
      drop $side 'meta length > 0'
      wait_for 30 '[ "$(grep -c " lost: " "$dir/proxy.log")" -gt "$lost" ]'
      $side nft delete table ip mtu
      continues "$1"
    done
    ;;
esac
continues "$1"
[ "$2" = solo ] || [ "$(primary)" = a ] || fail "$1: b still serves"
rm "$dir/run"
wait "$client"
reports > "$dir/reports"
if [ "$1" = outage ]; then
  ! grep 'vanish' "$dir"/{reports,b.log,proxy.log} || fail 'a false report'
else
  grep -q "$expected" "$dir/reports" || fail "$1: $(cat "$dir/reports")"
fi
