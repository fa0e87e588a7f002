#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Changes of the hosts are interrupted in several phases while a client writes.
# The hosts finish each change, or another host cancels or replaces it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/change-functions.sh

start_blank_hosts alpha beta gamma delta
succeeds alpha setup root@beta --yes
succeeds alpha create data 64M
start_paced_writer "$(uri beta data)"

echo 'A pair loses its new host, and takes another one'
stop_at installing alpha delta host add root@delta
cut_power delta
kill_change alpha
succeeds beta host add root@gamma --yes
all_is_well alpha beta gamma

echo 'The hosts finish an addition whose command is killed'
give_power delta
stop_at applying alpha alpha host add root@delta
kill_change alpha
release alpha
all_is_well alpha beta gamma delta
succeeds delta host
said '^delta  *up'

echo 'The host of a removal is lost while the record is frozen'
stop_at frozen alpha gamma host remove delta
cut_power alpha
await beta data '.state == "solo"'
succeeds gamma host remove alpha --yes
said 'continue data with its current copy, and rebuild'
is_on data beta,gamma
wait_written 100

echo 'A removed host joins again under its name'
succeeds delta teardown --peer-via=none --yes
succeeds gamma host add root@delta --yes
all_is_well beta gamma delta

echo 'An address is edited on one host while the nodes still restart'
for name in gamma delta; do
  ip -n "$net-$name" addr add "192.0.2.1${address[$name]##*.}/24" dev eth0
done
sed -i 's/^node=gamma .*/node=gamma 192.0.2.13/' \
  "$(root_of beta)/etc/duet/pair.conf"
stop_at nodes beta beta apply
sed -i 's/^node=delta .*/node=delta 192.0.2.14/' \
  "$(root_of delta)/etc/duet/pair.conf"
kill_change beta
release beta
wait_for 120 "[ ! -e $(root_of beta)/etc/duet/pair.applying ]"
lists gamma 'delta:.*new addresses, which are not applied'
succeeds delta apply --yes
for name in beta gamma delta; do
  [ "$(grep -c '^node=.* 192.0.2.1[34]$' \
         "$(root_of $name)/etc/duet/pair.conf")" = 2 ]
done
all_is_well beta gamma delta
wait_written 100
stop_writer
succeeds delta verify data
