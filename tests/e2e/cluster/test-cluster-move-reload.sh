#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A proxy refuses a reload while it still looks for a node that has restarted.
# That does not end a move.  If it keeps refusing, the error names its host.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# refuse_reloads COUNT
refuse_reloads ()
{
  on_machine alpha sh -c "seq $1 > /run/refusals"
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
succeeds alpha create vm1 8M --to=alpha,beta
on_machine alpha bash -ec '
  mkdir -p /etc/systemd/system/duetproxy@vm1.service.d
  printf "%s\n" [Service] "ExecReload=+sh /root/refuse" \
    > /etc/systemd/system/duetproxy@vm1.service.d/test.conf
  echo "[ ! -s /run/refusals ] || ! sed -i 1d /run/refusals" > /root/refuse
  systemctl daemon-reload'
does alpha vm1 'write -P 1 0 1M'

refuse_reloads 3
succeeds gamma move vm1 --from=beta --to=gamma
on_machine alpha test ! -s /run/refusals
all_is_well alpha

refuse_reloads 1000
refused_at 1 'on alpha: .*systemctl reload' gamma move vm1 --from=gamma \
  --to=beta
refuse_reloads 0
all_is_well alpha
does alpha vm1 'read -P 1 0 1M'
