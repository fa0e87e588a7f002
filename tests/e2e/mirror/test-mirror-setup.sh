#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A promoted mirror is an ordinary host: "duetctl setup" gives its volumes a
# second copy, and leaves the other copies alone.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

# alpha alone stands for the pair, and beta is the new host.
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

succeeds gamma setup beta --yes
! grep REPLACE "$dir/says" || fail 'the plan names a host that does not exist'
on_machine beta grep -x dead=5s /etc/duet/pair.conf
on_machine beta test ! -e /etc/duet/mirror.psk
succeeds beta switchover vm1 --to=this
io beta vm1 'read -P 2 0 1M'
io beta "nbd+unix:///snapshot/$first?socket=/run/duetproxy/vm1.sock" \
  'read -P 1 0 1M'
newest_has other 'read -P 0 0 1M'
succeeds gamma setup beta --yes
