#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl health" suggests a rebalance, which fills an empty host and brings a
# copy to a guest.  Its queue is paused and cancelled from other hosts.  A host
# is emptied.  Paused copies and clients without a proxy are protected.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/hardened-functions.sh
. tests/e2e/lib/rebalance-functions.sh

# hints HOST PATTERN: a hint is no problem.
hints ()
{
  wait_for 60 "duetctl_at $1 health && grep -q '^hint: $2' '$dir/says' ||
    ! sleep 1" || fail "no hint '$2': $(cat "$dir/says")"
}

# connect_directly HOST VOLUME: a client stays connected to the node there.
connect_directly ()
{
  local conf
  conf=$(root_of "$1")/etc/duet
  nsenter --net="/run/netns/$net-$1" /usr/bin/python3 -c 'import nbd, sys, time
client = nbd.NBD()
client.set_tls(nbd.TLS_REQUIRE)
client.set_tls_username("duet")
client.set_tls_psk_file(sys.argv[1])
client.connect_tcp(sys.argv[2], sys.argv[3])
time.sleep(600)' "$conf/pair.nbd.psk" "${address[$1]}" \
    "$(sed -n 's/^nbd-port=//p' "$conf/$2.conf")" &
  direct=$!
  tracked+=("$!")
  await "$1" "$2" '.direct_connections == 1'
}

all=(alpha beta gamma)
start_blank_hosts "${all[@]}"
succeeds alpha setup beta gamma --yes
for name in "${all[@]}"; do
  # On a busy machine, a failover would change the plan.
  echo dead=8s >> "$(root_of "$name")/etc/duet/pair.conf"
  mount_pool "$name" /srv/small 100
done
succeeds alpha pool add small /srv/small

echo 'An empty host beside full ones'
for name in one two; do
  succeeds alpha create $name 20M --pool=small --to=alpha,beta
  does alpha $name 'write -P 1 0 20M'
done
succeeds alpha create data 16M --to=alpha,beta
hints beta 'gamma is nearly empty'
succeeds gamma rebalance --dry-run
said '^\(one\|two\)  *\(alpha\|beta\)  *gamma .* MiB  evens out the pools'
said '^gamma  *small .* MiB (100 %)  .* MiB (80 %)'
refused_at 1 'nothing was changed' gamma rebalance < /dev/null
succeeds gamma rebalance status
said 'No plan'

echo 'A busy guest has had no local copy for a day'
start_guest gamma data
wait_for 60 "jq -e '.report.value.guests[].remote_ms > 0' \
  '$(root_of gamma)/run/duet-world.json' > /dev/null"
on_machine gamma flock /run/duetctl-.cluster.lock \
  flock /run/duet-world.json.lock sed -Ei \
  -e '/^"report"/ s/("remote_ms":)[0-9]+/\186400000/' \
  -e '/^"report"/ s/("read_bytes":)[0-9]+/\19999999999/' /run/duet-world.json
hints alpha 'gamma has read data from other hosts for more than a day'
[ -z "$(mails_of alpha)" ] || fail 'a hint is mailed'

echo 'The queue outlasts its command, and any host controls it'
for name in "${all[@]}"; do
  touch "$(root_of "$name")/run/held"
  on_machine "$name" sh -ec 'cd /run/systemd/system
    mkdir -p duet-move@.service.d
    printf "[Unit]\nConditionPathExists=!/run/held\n" \
      > duet-move@.service.d/held.conf
    systemctl daemon-reload'
done
refused_at 4 'continues' gamma rebalance --yes --timeout=1
said '^data .* gamma .* its guest runs there'
refused_at 1 'an earlier plan is not complete' alpha rebalance --yes
succeeds beta rebalance pause
for name in "${all[@]}"; do
  rm "$(root_of "$name")/run/held"
done
page_shows alpha '.queue.state == "paused" and .queue.total_moves == 2'
duetctl_at alpha health || true
said '^rebalance: paused, 0 of 2 moves'
succeeds alpha rebalance resume
succeeds alpha rebalance status --wait --timeout=300
said 'finished, 2 of 2 moves are done'
reads_locally data
all_is_well "${all[@]}"
succeeds beta rebalance --yes
said 'Nothing moves'
verdict_is 0 '' beta
! grep 'run: duetctl rebalance' "$dir/says" || fail 'a hint stays'
succeeds gamma history
said 'rebalance: a plan with 2 moves is queued'
said 'rebalance: the queue has finished: 2 done'

echo 'A cancelled move is undone'
before=$(hosts_of gamma data)
does gamma one 'read -P 1 0 20M'
stop_guest data
does gamma data 'write -P 2 4M 12M'
start_guest gamma data
echo resync-rate=100K >> "$(root_of gamma)/etc/duet/data.conf"
refused_at 4 continues alpha rebalance --from=gamma --pool=default --yes \
  --timeout=1
queue_shows beta '.moves[0].done_bytes > 0 and .seconds_left > 0'
succeeds beta rebalance cancel
sed -i /^resync-rate=/d "$(root_of gamma)/etc/duet/data.conf"
all_is_well "${all[@]}"
[ "$(hosts_of gamma data)" = "$before" ] || fail 'the copy has moved'

echo 'What cannot leave a host stays, and the plan says why'
succeeds alpha create idle 4M --to=gamma,alpha
succeeds alpha create plain 4M --to=gamma,alpha
does alpha idle 'write -P 3 0 1M'
succeeds alpha release idle
succeeds alpha pause idle
succeeds alpha switchover plain --to=alpha
succeeds alpha release plain
connect_directly alpha plain
refused_at 1 'gamma still has a copy' beta rebalance --from=gamma \
  --pool=default --yes
said '^idle stays, because it is paused'
said '^plain stays, because a move would disconnect a client without a proxy'
said 'finished, 1 of 1 moves are done'
is_on data alpha,beta

echo 'A single move warns first'
succeeds beta move plain --from=gamma
said 'WARNING: the node on alpha has a client without a proxy'
kill "$direct"
succeeds alpha status idle --json
paused=$(jq -r 'if .state == "solo" then "gamma" else "alpha" end' "$dir/says")
succeeds beta move idle --from="$paused" --to=beta
said "WARNING: it is paused.  The move gives up the older data on $paused"
does beta idle 'read -P 3 0 1M'
stop_guest data
