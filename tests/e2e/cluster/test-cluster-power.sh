#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A rollback ends if the primary's host loses its power.  If all hosts shut
# down, a slow guest can write after the other hosts are off.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
require_command tc

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta root@gamma --yes
succeeds alpha create data 32M --to=alpha,beta
does alpha data 'write -P 1 0 16M'
succeeds alpha snapshot create old data
is_on data alpha,beta
does alpha data 'write -P 2 0 16M'
succeeds alpha switchover data --to=alpha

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
succeeds gamma snapshot rollback old data
does gamma data 'read -P 1 0 16M'
give_power alpha
is_on data alpha,beta

echo 'All hosts shut down'
# The guest's last write waits for the file "go", and its result is in "done".
cat > "$(root_of beta)/etc/systemd/system/libvirt-guests.service" << 'END'
[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutStopSec=infinity
ExecStart=qemu-nbd --fork -t -f raw -k /run/guest \
  nbd:unix:/run/duetproxy/data.sock
ExecStop=sh -c 'until [ -e /run/go ]; do sleep 0.1; done; \
  timeout 60 qemu-io -f raw -c "write -P 3 0 1M" -c flush nbd:unix:/run/guest; \
  echo $$? > /run/done; while [ -e /run/go ]; do sleep 0.1; done'
END
succeeds beta attach --proxy data
on_machine beta sh -c 'systemctl daemon-reload; systemctl start libvirt-guests
  qemu-io -f raw -c "write -P 2 0 1M" nbd:unix:/run/guest'
succeeds alpha switchover data --to=alpha
on_machine beta systemctl --no-block poweroff
shut_down gamma
shut_down alpha
touch "$(root_of beta)/run/go"
wait_for 30 "[ -s $(root_of beta)/run/done ]"
[ "$(cat "$(root_of beta)/run/done")" = 0 ] || fail 'the last write has failed'
rm "$(root_of beta)/run/go"
wait_for 60 "! is_alive ${pid[beta]}" || fail 'beta does not shut down'
wait_nbdkit beta || true

echo 'One host does not return'
give_power beta
give_power gamma
succeeds beta wait serving data --timeout=120
does gamma data 'read -P 3 0 1M'
