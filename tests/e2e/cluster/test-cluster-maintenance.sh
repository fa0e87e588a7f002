#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host of a pair, and then of a cluster, is shut down for maintenance while a
# guest writes.  Nothing is rebuilt, and only a second failure causes a mail.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

no_mail_from ()
{
  [ -z "$(mails_of "$@")" ] || fail "$(cat "$(root_of "$1")/root/mails")"
}

# nobody_is_in_maintenance HOST...
nobody_is_in_maintenance ()
{
  local name
  for name; do
    succeeds "$name" list
    ! grep '\(in\|its\) maintenance' "$dir/says" ||
      fail "$name: $(cat "$dir/says")"
  done
}

# comes_back HOST: a script on alpha waits for it.
comes_back ()
{
  refused_at 4 "$1 is not back" alpha host maintenance --wait --timeout=1
  give_power "$1"
  on_machine "$1" systemctl stop duet-monitor.timer
  as_documented operate alpha 'duetctl host maintenance --wait'
  succeeds "$1" wait insync data --timeout=0
  wait_for 30 "on_machine $1 duetctl history --from=$1 --json |
    jq -e '[.events[] | select(.kind == \"host\").text] |
      rindex(\"the maintenance of this host has ended\") >
      rindex(\"this host shuts down\")'" ||
    fail "$(on_machine "$1" duetctl history)"
}

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta --yes
for name in alpha beta; do
  on_machine $name systemctl stop duet-monitor.timer
done
succeeds alpha create data 64M
succeeds alpha create vm-100-disk-0 8M
start_paced_writer "$(uri alpha data)"
await alpha data '.state == "primary" and .healthy'

echo 'A pair: refusals'
succeeds alpha pause data
refused_at 1 'data: this host has its only current copy' alpha host maintenance
refused_at 1 'delta: .* no such host' alpha host maintenance delta
refused_at 2 'a week' alpha host maintenance --timeout=8d
nobody_is_in_maintenance alpha beta
succeeds alpha resume data
succeeds alpha wait insync data --timeout=120

echo 'A pair: a maintenance is begun from the other host, and stopped'
on_machine alpha systemd-run --unit=guest qemu-io -f raw -c 'write -f 0 4k' \
  -c 'sleep 900000' 'nbd+unix:///?socket=/run/duetproxy/vm-100-disk-0.sock'
wait_for 30 'on_machine alpha grep " 03 .*/vm-100-disk-0.sock" /proc/net/unix'
await alpha vm-100-disk-0 '.state == "primary" and .healthy'
succeeds beta host maintenance alpha
said 'data: beta serves it now'
said '^  vm-100-disk-0 (guest 100)$'
# The writer is in another network namespace.
said '^  data$'
on_machine alpha systemctl stop guest
await beta data '.state == "primary"'
refused_at 1 'alpha is in maintenance' beta host maintenance
refused_at 1 'node on beta must restart, but .* in maintenance' \
  alpha set data dead=9s --yes
await beta data '.state == "primary"'
succeeds beta host maintenance --stop
nobody_is_in_maintenance alpha beta

echo 'A pair: beta restarts'
succeeds beta host maintenance
said 'No guest uses'
shut_down beta
await alpha data '.state == "solo"'
await alpha vm-100-disk-0 '.state == "solo" or .state == "candidate"'
no_mail_from alpha
verdict_is 0 '' alpha
comes_back beta
nobody_is_in_maintenance alpha beta

echo 'A cluster: beta restarts'
succeeds alpha host add root@gamma --yes
for name in alpha beta gamma; do
  on_machine $name systemctl stop duet-monitor.timer
done
set_in_pair alpha rebuild-after=15s
all_is_well alpha beta gamma
as_documented operate alpha 'duetctl host maintenance beta'
refused_at 1 'beta is in maintenance' gamma create other 8M --to=gamma,beta
refused_at 1 'node on alpha must restart, but .* in maintenance' \
  gamma set dead=9s --yes
said 'nothing was changed'
shut_down beta
refused_at 1 'no quorum without' gamma host maintenance
lists alpha '^vm-100-disk-0 .* (maintenance)$'
! grep '^warning' "$dir/says" || fail 'the maintenance is no problem'
wait_for 120 "jq -e '[.report.value.copies[].alone_ms] | min > 15000' \
  $(root_of alpha)/run/duet-world.json || ! sleep 1"
no_mail_from alpha gamma
verdict_is 0 '' alpha gamma
said 'beta is in maintenance, and down'
[ "$(hosts_of alpha data)" = alpha,beta ] || fail 'a copy was rebuilt'

echo 'A second failure is reported'
on_machine alpha systemctl stop duet@vm-100-disk-0
mails_of alpha gamma | grep 'stopped (1)$' || fail 'there is no mail'
verdict_is 2 'stopped vm-100-disk-0' alpha gamma
on_machine alpha systemctl start duet@vm-100-disk-0
comes_back beta
nobody_is_in_maintenance beta

echo 'After the stated time, a copy is rebuilt'
# After the rebuild, beta would count as back.  So that comes after the wait.
on_machine alpha systemctl stop duet-cluster.timer duet-cluster.service
succeeds beta host maintenance --timeout=5
on_machine beta systemctl stop duet@data
refused_at 4 'beta is not back' gamma host maintenance --wait
on_machine alpha systemctl start duet-cluster.timer
is_on data alpha,gamma
wait_written 100
stop_writer
