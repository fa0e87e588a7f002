#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl health answers within seconds while a node, a member of etcd or a disk
# hangs, and while a host is off for its maintenance.  Only that is no problem.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/pool-functions.sh

# answers_soon HOST...: the limit leaves room for a busy machine.
answers_soon ()
{
  local name status began
  for name; do
    status=0 began=${EPOCHREALTIME/./}
    on_machine "$name" timeout 20 duetctl health || status=$?
    echo "$name has answered in $(((${EPOCHREALTIME/./} - began) / 1000)) ms"
    ((status <= 2)) || fail "$name: status $status"
  done
}

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta root@gamma --yes
mount_pool alpha /srv/slow 400
mount_pool gamma /srv/slow 400
mount_new_disk beta /srv/slow ext4
succeeds alpha pool add slow /srv/slow
set_in_pair alpha dead=2s
succeeds alpha create vm1 8M --pool=slow --to=alpha,beta
does alpha vm1 'write -P 1 0 1M'
verdict_is 0 '' alpha beta gamma

echo 'A node is frozen'
on_machine beta systemctl kill -s STOP duet@vm1
answers_soon beta alpha gamma
verdict_is 1 'node down vm1' beta alpha gamma
on_machine beta systemctl kill -s CONT duet@vm1
verdict_is 0 '' alpha beta gamma

echo 'A node is stopped and disabled'
on_machine beta systemctl disable --now duet@vm1
verdict_is 1 'node down vm1' alpha gamma beta
on_machine beta systemctl enable --now duet@vm1
verdict_is 0 '' alpha beta gamma

echo 'A member of etcd is frozen'
on_machine alpha systemctl kill -s STOP 'duet-witness-*'
answers_soon alpha beta gamma
on_machine alpha systemctl kill -s CONT 'duet-witness-*'
verdict_is 0 '' alpha beta gamma

echo 'A host is off for its maintenance'
succeeds gamma host maintenance
shut_down gamma
succeeds alpha health
said 'gamma is in maintenance, and down'
answers_soon alpha
verdict_is 0 '' alpha beta
succeeds alpha host
said '^gamma  *away'
give_power gamma
mount_pool gamma /srv/slow 400
succeeds alpha host maintenance --wait
verdict_is 0 '' alpha beta gamma

echo 'A disk hangs, and then fails, under an idle volume'
hang_disk "$disk"
answers_soon beta
pool_is beta slow hung
answers_soon beta alpha
verdict_is 1 'pool failed pool slow on beta+vm1' beta alpha gamma
repair_disk "$disk"
verdict_is 0 '' alpha beta gamma
fail_disk "$disk"
pool_is beta slow failed
verdict_is 1 'pool failed pool slow on beta+vm1' beta alpha gamma
