#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A rollback ends if the primary's host loses its power.  If all hosts shut
# down, a slow guest can write after the other hosts are off.  The hosts are
# hardened: the setup and each host notice closed ports, and the hosts get other
# addresses by one edit.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/hardened-functions.sh
. tests/e2e/lib/shutdown-functions.sh
require_command tc

start_blank_hosts alpha beta gamma
harden alpha beta gamma
setup=(setup root@beta root@gamma --network=198.51.100.0/24 --yes)

echo 'The setup checks all hosts first'
etcd_ports add alpha beta
refused_at 1 'gamma cannot be reached.* 2390 to 2419' alpha "${setup[@]}"
for name in alpha beta gamma; do
  [ -z "$(ls "$(root_of $name)/etc/duet")" ] || fail "$name was changed"
done
etcd_ports add gamma
succeeds alpha "${setup[@]}"
[ "$(grep -c '^The plan' "$dir/says")" = 1 ] || fail "$(cat "$dir/says")"
said 'let gamma replicate at 198.51.100.3,192.0.2.3'
grep -x 'node=gamma 198.51.100.3,192.0.2.3' \
  "$(root_of beta)/etc/duet/pair.conf"
succeeds alpha create data 32M --to=alpha,beta
does alpha data 'write -P 1 0 16M'
succeeds alpha snapshot create old data
is_on data alpha,beta
does alpha data 'write -P 2 0 16M'
succeeds alpha switchover data --to=alpha

echo 'A host without a node shows the cluster, and a port that was closed'
page_shows gamma '.problems == [] and .volumes[0].served_by == "alpha" and
  ([.hosts[].pools.default.free_bytes, .etcd.members[]] | length == 6 and all)'
# etcd keeps its connections, so it still works.
etcd_ports delete beta
page_shows gamma 'any (.etcd.members[]; .state == "unreachable")'
lists gamma 'beta: .* cannot reach this member of etcd'
page_of gamma metrics | grep -x 'duet_cluster_etcd_member_up{host="beta"} 0'
etcd_ports add beta

sent_by_gamma ()
{
  tc -n "$net-gamma" -s -j qdisc show dev eth0 | jq '.[0].bytes'
}

echo 'The primary fails while a rollback writes'
# The slow line keeps writes in flight.
tc -n "$net-gamma" qdisc add dev eth0 root tbf rate 4mbit burst 64k latency 20ms
on_machine gamma timeout 200 duetctl snapshot rollback old data \
  > "$dir/rollback" 2>&1 &
rollback=$!
wait_for 60 '(($(sent_by_gamma) > 1000000))' || fail "$(cat "$dir/rollback")"
cut_power alpha
tc -n "$net-gamma" qdisc del dev eth0 root
status=0
wait $rollback || status=$?
cat "$dir/rollback"
[ $status = 1 ] || fail "the rollback ends with $status"
grep 'The rollback is incomplete' "$dir/rollback"
# The last report of alpha has not expired yet.
succeeds beta host
said '^alpha  *away'
succeeds gamma snapshot rollback old data
does gamma data 'read -P 1 0 16M'
give_power alpha
is_on data alpha,beta

echo 'All hosts shut down'
start_slow_guest beta data
# The primary follows the guest, and a second switchover must wait for that.
await beta data '.state == "primary" and .healthy'
succeeds alpha switchover data --to=alpha
limit_shutdown 3s alpha gamma
begin_shutdown beta
shut_down gamma
shut_down alpha
guest_writes beta 3
end_slow_guest beta
await_off beta

echo 'One host does not return'
give_power beta
give_power gamma
succeeds beta wait serving data --timeout=120
does gamma data 'read -P 3 0 1M'

echo 'All hosts get other addresses'
give_power alpha
is_on data alpha,beta
for name in alpha beta gamma; do
  number=${address[$name]##*.}
  # ssh knows only the names and the addresses that the setup has stored.
  sed -i '/^\* /d' "$(root_of $name)/root/.ssh/known_hosts"
  ip -n "$net-$name" addr flush dev eth0
  ip -n "$net-$name" addr add "192.0.2.1$number/24" dev eth0
  ip -n "$net-$name" addr add "198.51.100.1$number/24" dev eth0
done
await alpha data '.peer.connected | not'
sed -Ei '/^node=/s/\.([123])\b(,|$)/.1\1\2/g' \
  "$(root_of alpha)/etc/duet/pair.conf"
succeeds alpha apply --yes
grep '^etcd=.*//198.51.100.12:.*//192.0.2.12:' \
  "$(root_of gamma)/etc/duet/pair.conf"
does gamma data 'read -P 3 0 1M'
succeeds alpha create other 8M --to=beta,gamma
page_shows beta '.problems == [] and .hosts[0].addresses[1] == "192.0.2.11"'

echo 'etcd refuses writes'
on_machine beta bash -ec 'cd /etc/duet; file=$(echo witness-*.pem)
  url=$(sed -n "s/^etcd=\([^,]*\).*/\1/p" pair.conf)
  ask () { curl -sSf --cacert $file --cert $file "$url/v3/$1" -d "$2"; }
  id=$(ask maintenance/status {} | sed "s/.*member_id...\([0-9]*\).*/\1/")
  ask maintenance/alarm "{\"action\": \"ACTIVATE\", \"alarm\": \"NOSPACE\",
    \"memberID\": \"$id\"}"'
lists gamma 'etcd refuses writes'
page_shows gamma '.etcd.writable == false and (.hosts | length == 3)'
