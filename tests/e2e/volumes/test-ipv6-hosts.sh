#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The daily commands of a pair whose hosts have only IPv6 addresses.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma
only_ipv6 alpha beta gamma
succeeds alpha setup 'ssh://root@[fd00::2]:22' --yes
on_machine alpha grep '^node=beta fd00::2$' /etc/duet/pair.conf
succeeds alpha create vm1 8M
does alpha vm1 'write -P 1 0 1M'
succeeds alpha snapshot create monday vm1
does alpha vm1 'write -P 2 0 1M'
succeeds beta backup monday /root/monday.qcow2 vm1
on_machine beta qemu-io -r -c 'read -P 1 0 1M' /root/monday.qcow2
succeeds alpha snapshot rollback monday vm1
succeeds alpha create copy 8M --from=snapshot/monday@vm1
succeeds alpha resize 16M vm1
succeeds alpha switchover vm1
succeeds alpha verify vm1
does beta vm1 'read -P 1 0 1M'
does beta copy 'read -P 1 0 1M'
succeeds beta health

echo 'A witness and a mirror, which connects to a plain address'
succeeds alpha witness add gamma --yes
succeeds gamma mirror add offsite --from=fd00::1 --from='ssh://[fd00::2]:22'
succeeds gamma mirror verify offsite
succeeds gamma mirror promote offsite
does gamma vm1 'write -P 3 0 1M'
succeeds gamma mirror return offsite --to=fd00::2 --yes
does alpha vm1 'read -P 3 0 1M'
succeeds beta apply --yes
