#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without a quorum, volumes continue, and changes are refused.  One command
# recovers from the loss of two of three hosts.  A problem causes one mail.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma delta
succeeds alpha setup root@beta root@gamma --yes
succeeds alpha create data 64M --to=alpha,gamma
succeeds alpha create lost 8M --to=alpha,beta
start_paced_writer "$(uri gamma data)"

# on_all COMMAND...
on_all ()
{
  local name
  for name in alpha beta gamma; do
    on_machine $name "$@"
  done
}

echo 'One mail'
# With delay=0, the switchover to the writer's host would cause a mail too.
await gamma data '.state == "primary" and .healthy'
all_is_well alpha beta gamma
on_all sh -c 'printf "%s\n" "#!/bin/sh" "cat >> /root/mails" > sendmail
  chmod +x sendmail; : > mails; duetctl monitor; duetctl host --scheduled
  printf "%s\n" delay=0 sendmail=/root/sendmail > /etc/duet/monitor.rc'
on_machine gamma sh -c 'echo wrong >> /etc/duet/monitor.rc'
for _ in 1 2 3; do
  on_all sh -c 'duetctl monitor; duetctl host --scheduled'
done
[ "$(on_all cat mails | grep -c ^Subject:)" = 1 ] &&
  on_machine alpha grep 'gamma reports' mails || fail "$(on_all cat mails)"
on_all sh -c 'rm /etc/duet/monitor.rc; duetctl monitor'

echo 'A member of etcd loses its data, and is replaced without a restart'
node=$(on_machine gamma systemctl show -P MainPID duet@data)
on_machine gamma sh -c 'systemctl stop "duet-witness-*"
  rm -r /var/lib/duet-witness/*/data'
on_machine beta sh -c '{ until [ -e answer ]; do sleep 0.2; done; echo y; } |
  duetctl host repair' > "$dir/question" 2>&1 &
question=$!
wait_for 60 "grep -q 'Continue?' '$dir/question'" ||
  fail "$(cat "$dir/question")"
# While the question waits, no lock holds back the rebuilds.
on_all flock -w 60 /run/duetctl-pair.lock true
on_machine beta touch answer
wait $question || fail "$(cat "$dir/question")"
grep 'Promoting the member of etcd on gamma' "$dir/question"
[ "$(on_machine gamma systemctl show -P MainPID duet@data)" = "$node" ] ||
  fail 'a node has restarted'
# A host learns the members from its timer.
on_machine gamma duetctl host --scheduled
succeeds gamma witness
said 'runs on alpha beta gamma'

echo 'Two members of etcd lose their data'
for name in alpha beta; do
  on_machine $name sh -c 'systemctl stop "duet-witness-*"
    rm -r /var/lib/duet-witness/*/data'
done
refused_at 3 'no quorum' gamma create other 8M
lists gamma 'cluster: .*no quorum'
wait_written 100
as_documented problems beta 'duetctl host repair'
all_is_well alpha beta gamma
stop_writer

echo 'Two hosts are lost'
cut_power alpha beta
refused_at 1 'no quorum' gamma host remove alpha beta --yes
said 'add --force'
await gamma data '.reason | test("etcd has no quorum")'
as_documented problems gamma 'duetctl host remove alpha beta --force'
said 'FORGET lost'
verify "$(uri gamma data)"
start_paced_writer "$(uri gamma data)"
succeeds gamma host add root@delta --yes
is_on data delta,gamma

echo 'A removed host returns, and joins as a new one'
give_power alpha
refused_at 1 'alpha has volumes' gamma host add root@alpha --yes
for name in data lost; do
  succeeds alpha delete $name --data --yes --peer-via=none
done
succeeds alpha teardown --peer-via=none --yes
succeeds gamma host add root@alpha --yes
all_is_well alpha gamma delta
wait_written 100
stop_writer
succeeds alpha verify data
