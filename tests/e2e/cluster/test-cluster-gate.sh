#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host cannot go while it has a guest, receives a copy, has the only copy of a
# snapshot, or connects the other members of etcd.  No step leaves the only
# current copy on a host in maintenance, or passes over the data of a volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta root@gamma --yes
succeeds alpha create vm1 16M --to=alpha,beta
on_machine alpha bash -c 'head -c 8M /dev/urandom > /root/random'
on_machine alpha qemu-io -f raw -c 'write -s /root/random 0 8M' \
  'nbd+unix:///?socket=/run/duetproxy/vm1.sock'
succeeds alpha snapshot create monday vm1
does alpha vm1 'write -z -u 0 8M'

echo 'A member without a copy is not cleared'
refused_at 1 'still a member' gamma teardown --peer-via=none --yes
on_machine gamma systemd-run --unit=guest qemu-io -f raw -c 'read 0 4k' \
  -c 'sleep 900000' 'nbd+unix:///?socket=/run/duetproxy/vm1.sock'
wait_for 30 'on_machine gamma grep " 03 .*/vm1.sock" /proc/net/unix'
refused_at 1 'vm1 is in use' gamma teardown --peer-via=none --yes
on_machine gamma systemctl stop guest

echo 'The cable between the other members has failed'
on_machine beta ip route add blackhole 192.0.2.3
refused_at 1 'no quorum without' alpha host maintenance
on_machine beta ip route del blackhole 192.0.2.3

echo 'An empty copy does not take the place of a kept one'
succeeds alpha create old 8M --to=alpha,beta
succeeds alpha delete old --yes
refused_at 1 'beta may have the newest data' alpha create old 8M --keep \
  --to=alpha,gamma
succeeds alpha create old 8M --keep --to=beta,alpha
succeeds alpha delete old --data --yes

echo 'The other copy is on a host in maintenance'
all_is_well alpha beta gamma
succeeds beta host maintenance
for name in alpha gamma; do
  refused_at 1 'beta would have its only current copy' $name move vm1 \
    --from=alpha --to=gamma
done
refused_at 1 'beta would have its only' gamma host remove alpha --yes
refused_at 1 'other copy is in maintenance' alpha restart
refused_at 1 'other copy is in maintenance' alpha pool replace default
succeeds beta restart
succeeds beta host maintenance --stop

echo 'A maintenance lasts until the snapshot has two copies again'
all_is_well alpha beta gamma
set_in_pair alpha resync-rate=100K
succeeds beta host maintenance
on_machine beta sh -ec 'systemctl stop duet@vm1; rm -r /var/lib/duet/vm1.img*
  rm /run/duet-maintenance; systemctl start duet@vm1'
succeeds beta wait insync vm1 --timeout=60
refused_at 4 'beta is not back' gamma host maintenance --wait --timeout=1
succeeds gamma host maintenance --stop
refused_at 1 'only copy of a snapshot' alpha host maintenance
succeeds alpha snapshot delete monday vm1

echo 'The target of a move'
on_machine alpha qemu-io -f raw -c 'write -s /root/random 0 8M' \
  'nbd+unix:///?socket=/run/duetproxy/vm1.sock'
all_is_well alpha beta gamma
on_machine alpha systemd-run --unit=move duetctl move vm1 --from=beta --to=gamma
wait_for 30 'files_of gamma | grep -q incoming'
refused_at 1 'vm1: a copy is on its way' gamma host maintenance
refused_at 1 'vm1: one of its copies is being moved' alpha host maintenance
refused_at 1 'one of its copies is being moved' beta restart
