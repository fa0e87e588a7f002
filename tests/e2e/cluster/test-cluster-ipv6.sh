#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The daily commands of a cluster whose hosts have only IPv6 addresses.  Most
# run on gamma, which has no copy of the volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma delta
only_ipv6 alpha beta gamma delta
succeeds alpha setup beta fd00::3 --yes
succeeds gamma create vm1 8M --to=alpha,beta
does gamma vm1 'write -P 1 0 1M'
succeeds gamma snapshot create monday vm1
does gamma vm1 'write -P 2 0 1M'
succeeds gamma backup monday /root/monday.qcow2 vm1
on_machine gamma qemu-io -r -c 'read -P 1 0 1M' /root/monday.qcow2
succeeds gamma snapshot rollback monday vm1
succeeds gamma create copy 8M --from=snapshot/monday@vm1
succeeds gamma rename copy vm2
does beta vm2 'read -P 1 0 1M'
succeeds gamma delete vm2 --data --yes
succeeds gamma resize 16M vm1
succeeds gamma switchover vm1
succeeds gamma verify vm1
succeeds gamma mirror add offsite --to=delta
succeeds gamma mirror verify offsite
succeeds alpha move vm1 --from=beta
is_on vm1 alpha,gamma
succeeds beta host maintenance alpha
succeeds beta host maintenance --stop
succeeds delta mirror promote offsite
does delta vm1 'write -P 3 0 1M'
succeeds beta mirror return offsite --from=delta --yes
succeeds delta mirror remove offsite --data --yes
succeeds beta mirror remove offsite
on_machine delta sh -c 'rm /etc/duet/pair.conf'
succeeds alpha host add delta --yes
cut_power alpha
does beta vm1 'read -P 3 0 1M'
succeeds beta host remove alpha --yes
does delta vm1 'read -P 3 0 1M'
