#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A promoted mirror is an ordinary host: "duetctl setup" gives its volumes a
# second copy, and leaves the other copies alone.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

# alpha alone stands for the pair, and is the witness.  beta is the new host.
require_command etcd
start_sites
on_machine alpha sed -i '/^node=beta/d' /etc/duet/pair.conf
on_machine beta rm /etc/duet/pair.conf
for volume in vm1 other; do
  succeeds alpha create $volume 4M
done
succeeds alpha mirror add offsite --to=gamma
new_state 1
first=$(states vm1 state)
succeeds gamma mirror promote offsite --volumes=vm1
io gamma vm1 'write -P 2 0 1M'
echo dead=5s >> "$(root_of gamma)/etc/duet/pair.conf"

succeeds gamma setup beta --yes --witness=alpha
! grep REPLACE "$dir/says" || fail 'the plan names a host that does not exist'
on_machine beta grep -x dead=5s /etc/duet/pair.conf
on_machine beta test ! -e /etc/duet/mirror.psk
succeeds beta switchover vm1 --to=this
io beta vm1 'read -P 2 0 1M'
io beta "nbd+unix:///snapshot/$first?socket=/run/duetproxy/vm1.sock" \
  'read -P 1 0 1M'
newest_has other 'read -P 0 0 1M'
succeeds gamma setup beta --yes

echo 'a volume stays promoted while its second copy is away'
io beta vm1 'write -P 3 0 1M'
on_machine beta systemctl stop duet@vm1
refused_at 1 'its copy on beta' gamma mirror promote offsite --undo --yes
on_machine beta systemctl start duet@vm1
succeeds beta wait insync vm1 --snapshots --timeout=60

echo 'a return removes the second copy, and the rounds continue'
succeeds beta create own 1M
succeeds gamma mirror return offsite --to=alpha --yes
says 'own: left out'
io alpha vm1 'read -P 3 0 1M'
newest_has vm1 'read -P 3 0 1M'
! find "$(root_of beta)"/{etc,var/lib}/duet -name 'vm1.*' | grep . ||
  fail 'beta still has the volume'
new_state 4
newest_has vm1 'read -P 4 0 1M'
state_has vm1 "$first" 1

echo 'the same if the machine belongs to a pair at the promotion'
succeeds gamma mirror promote offsite
io gamma vm1 'write -P 5 0 1M'
succeeds gamma mirror promote offsite --undo --yes --volumes=other
succeeds alpha mirror return offsite --from=gamma --yes
io alpha vm1 'read -P 5 0 1M'
succeeds alpha mirror verify offsite
