#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without a fault, these commands raise no problem on any host while they run: a
# switchover, a snapshot, a move, and the reboot of a host in maintenance.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# watch_health HOST: notes each verdict in /root/verdicts, and each one other
# than OK also in /root/alarms.
watch_health ()
{
  on_machine "$1" systemd-run -q --unit=watch sh -c 'while sleep 0.1; do
    said=$(duetctl health) || echo "$said" >> /root/alarms
    echo "$said" >> /root/verdicts; done'
}

# no_alarm HOST...
no_alarm ()
{
  local name
  for name; do
    [ ! -e "$(root_of "$name")/root/alarms" ] ||
      fail "$name: $(cat "$(root_of "$name")/root/alarms")"
  done
}

# calmly HOST ARGUMENT...: runs this command of duetctl.
calmly ()
{
  succeeds "$@"
  sleep 1
  no_alarm alpha beta gamma
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
succeeds alpha create vm1 64M --to=alpha,beta
succeeds alpha create vm2 8M --to=alpha,beta
does alpha vm2 'write -P 1 0 1M'
start_paced_writer "$(uri alpha vm1)"
verdict_is 0 '' alpha beta gamma
for name in alpha beta gamma; do
  watch_health $name
done

calmly alpha switchover vm2
calmly alpha snapshot create one vm1
calmly alpha move vm1 --from=beta --to=gamma
calmly gamma move vm1 --from=alpha --to=beta
grep -q '^move: vm1 from alpha to beta' "$(root_of gamma)/root/verdicts" ||
  fail 'health has not shown the move'
! grep '^rebuild' "$(root_of gamma)/root/verdicts" || fail 'it was no rebuild'

calmly alpha host maintenance beta
on_machine beta systemctl stop watch
shut_down beta
for name in alpha gamma; do
  wait_for 30 "grep -q 'maintenance, and down' $(root_of $name)/root/verdicts"
done
give_power beta
succeeds alpha host maintenance --wait
# Until then, a host may report what it has seen during the maintenance.
wait_for 60 "! grep -q returning $(root_of gamma)/run/duet-cluster.json"
no_alarm alpha gamma
stop_writer
