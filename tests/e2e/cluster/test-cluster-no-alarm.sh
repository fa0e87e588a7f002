#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without a fault, these commands raise no problem on any host while they run,
# neither in "health", nor in the list, nor on the page: an upgrade, a restart,
# a deletion, a switchover, a snapshot, a move, a rebalance, and a reboot in a
# maintenance.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

page=127.0.0.1:17099

# watch_health HOST: notes each verdict in /root/verdicts, and each one other
# than OK also in /root/alarms.  So is each problem in the list.
watch_health ()
{
  on_machine "$1" systemd-run -q --unit=watch sh -c 'while sleep 0.1; do
    said=$(duetctl health) || echo "$said" >> /root/alarms
    echo "$said" >> /root/verdicts
    duetctl list | grep -E "^(warning|critical|unknown): " > /root/listed
    duetctl list --json | jq -c ".[].problems[]" >> /root/listed
    [ ! -s /root/listed ] || sed "s/^/list: /" /root/listed >> /root/alarms
    done'
}

# watch_page HOST: the same for its page.
watch_page ()
{
  local ask
  on_machine "$1" systemctl start duet-monitor
  ask="curl -s --fail-with-body -u $(page_login "$1") $page/healthz"
  wait_for 30 "on_machine $1 $ask || ! sleep 1" || fail "$1 has no page"
  on_machine "$1" systemd-run -q --unit=watch-page sh -c "while sleep 0.1; do
    said=\$($ask) || echo \"page: \$said\" >> /root/alarms; done"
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

# replace_plugin HOST: as a new package does.
replace_plugin ()
{
  on_machine "$1" sh -c 'cd /usr/lib/*/nbdkit/plugins &&
    cp nbdkit-duet-plugin.so new && mv new nbdkit-duet-plugin.so'
}

# shows_restart HOST COMMAND OTHER: a node could be back between two verdicts,
# so it starts only after the host OTHER has shown the restart.
shows_restart ()
{
  local command root units=run/systemd/system
  root=$(root_of "$1")
  printf '%s\n' '[Service]' \
    "ExecStartPre=+sh -c 'while test -e /run/hold; do sleep 0.1; done'" |
    install -D -m 644 /dev/stdin "$root/$units/duet@.service.d/x.conf"
  on_machine "$1" sh -c 'touch /run/hold; systemctl daemon-reload'
  calmly "$1" "$2" &
  command=$!
  wait_for 30 "grep -qE '^restart: (vm[12]|old) on $1$' \
    $(root_of "$3")/root/verdicts" || fail "health has not shown the $2"
  rm "$root/run/hold"
  wait $command || fail "$(cat "$dir/says")"
}

# restart_and_delete HOST...: the first host deletes the volume "old".
restart_and_delete ()
{
  local name
  for name; do
    watch_health "$name"
    watch_page "$name"
  done
  replace_plugin alpha
  shows_restart alpha upgrade beta
  shows_restart beta restart alpha
  calmly "$1" delete old --data --yes
  for name; do
    on_machine "$name" systemctl stop watch-page
  done
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta --yes
succeeds alpha create vm1 64M
succeeds alpha create vm2 8M
succeeds alpha create old 8M
does alpha vm2 'write -P 1 0 1M'
start_paced_writer "$(uri alpha vm1)"

echo 'A pair'
verdict_is 0 '' alpha beta
restart_and_delete alpha beta
for name in alpha beta; do
  on_machine $name sh -c 'systemctl stop watch; rm /root/verdicts'
done

echo 'A cluster'
succeeds alpha host add gamma --yes
succeeds alpha create old 8M --to=alpha,beta
verdict_is 0 '' alpha beta gamma
restart_and_delete gamma alpha beta
calmly alpha switchover vm2
calmly alpha snapshot create one vm1
calmly alpha move vm1 --from=beta --to=gamma
calmly gamma move vm1 --from=alpha --to=beta
grep -q '^move: vm1 from alpha to beta' "$(root_of gamma)/root/verdicts" ||
  fail 'health has not shown the move'
! grep '^rebuild' "$(root_of gamma)/root/verdicts" || fail 'it was no rebuild'
calmly alpha rebalance --from=gamma --yes
[ "$(hosts_of alpha vm1)" = alpha,beta ] || fail "$(cat "$dir/says")"

calmly alpha host maintenance beta
on_machine beta systemctl stop watch
shut_down beta
for name in alpha gamma; do
  wait_for 30 "grep -q 'maintenance, and down' $(root_of $name)/root/verdicts"
done
give_power beta
succeeds alpha host maintenance --wait
# Until then, a host may report what it has seen during the maintenance.
wait_for 60 "! grep -q returning $(root_of gamma)/run/duet-world.json"
no_alarm alpha gamma
stop_writer
