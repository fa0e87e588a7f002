#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Other settings, another pair and a wrong clock delete no state.  A deleted
# volume expires after its run time, and after a mail.  A promotion does not
# wait for the pair, and a round does not fill a host.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

require_command faketime

# set_clock DAYS: duetctl at the mirror sees a clock that is wrong by DAYS.
set_clock ()
{
  printf '%s\n' '#!/bin/sh' "exec faketime -m --exclude-monotonic -f $1d \
/usr/bin/duetctl \"\$@\"" > "$(root_of gamma)/usr/sbin/duetctl"
  chmod +x "$(root_of gamma)/usr/sbin/duetctl"
}

# run_for DAYS: the mirror has run for this time, and runs one more round.
run_for ()
{
  local catalog ms
  catalog=$(root_of gamma)/var/lib/duet/offsite.mirror/catalog.json
  ms=$(jq ".clock.run_ms + $1 * 86400000" "$catalog")
  # jq would round the large numbers of the catalog.
  sed -i "s/\"run_ms\":[0-9]*/\"run_ms\":$ms/" "$catalog"
  succeeds alpha mirror sync offsite
}

start_sites when-full=keep-snapshots
mount_pool alpha /var/lib/duet 64
for volume in vm1 vm2; do
  succeeds alpha create $volume 40M --peer-via=ssh
done
io alpha vm2 'write -P 21 0 1M'
succeeds alpha mirror add offsite --to=gamma --retain=daily=4
new_state 1
first=$(states vm1 state)
succeeds alpha delete vm2 --data --yes --peer-via=ssh

echo 'wrong clocks'
for days in +0 +365 +366 +367 +368 +369 -9; do
  set_clock $days
  new_state 2
done
new_state 3
state_has vm1 "$first" 1
newest_has vm1 'read -P 3 0 1M'
newest_has vm2 'read -P 21 0 1M'
succeeds gamma mirror promote offsite --dry-run
says "vm1: would get the restore point $(states vm1 state | tail -n 1)"
rm "$(root_of gamma)/usr/sbin/duetctl"

echo 'other settings'
succeeds alpha mirror add offsite --rate=5M
refused_at 1 '[1-9] of the kept restore points expire.*--yes' \
  gamma mirror add offsite --retain=daily=1
on_machine beta jq -e '.retain == { daily: 4 } and .rate == 5242880' \
  /var/lib/duet-mirror/offsite/settings.json || fail 'other settings'

echo 'a deleted volume, and holds'
succeeds gamma mirror hold offsite --state="$first" --volumes=vm1
run_for 3
succeeds beta mirror sync offsite
succeeds beta monitor
says 'vm2 at offsite.*expire within'
succeeds gamma mirror hold offsite --volumes=vm2
run_for 30
state_has vm1 "$first" 1
[ "$(states vm1 state | wc -l)" -le 6 ] || fail "$(states vm1 state)"
succeeds gamma mirror hold offsite --volumes=vm2 --undo
run_for 30
newest_has vm2 'read -P 21 0 1M'
run_for 2
[ -z "$(states vm2 state)" ] || fail 'vm2 has not expired'

echo 'a slow round gives way to the guest'
on_machine alpha bash -c 'head -c 36M /dev/urandom > random'
io alpha vm1 'write -s random 0 36M'
succeeds alpha mirror add offsite --rate=50K
on_machine alpha systemd-run --quiet --unit=slow duetctl mirror sync offsite
wait_for 60 '[[ $(snapshot_states alpha vm1) = *kept ]]' || fail 'no round'
io alpha vm1 'write -P 5 0 23M'
wait_for 60 '[[ $(snapshot_states alpha vm1) != *kept ]]' || fail 'not released'
wait_for 60 'on_machine alpha journalctl -u slow | grep -q "would fill"' ||
  fail 'no reason'

echo 'a promotion ends a round whose pair is slow'
succeeds alpha mirror add offsite --rate=1K
on_machine alpha systemd-run --quiet duetctl mirror sync offsite
wait_for 60 '[[ $(snapshot_states alpha vm1) = *kept ]]' || fail 'no round'
on_machine gamma timeout 120 duetctl mirror promote offsite
io gamma vm1 'read -P 3 0 1M'
succeeds gamma mirror promote offsite --undo --yes

echo 'a return to a pair that lacks the pool, and refuses a setting'
succeeds gamma mirror promote offsite
succeeds alpha delete vm1 --data --yes --peer-via=ssh
catalog=$(root_of gamma)/var/lib/duet/offsite.mirror/catalog.json
sed -i 's/"clients":"one"/&,"in-pool":"vault"/' "$catalog"
refused_at 1 'pool vault, which the source lacks' \
  gamma mirror return offsite --to=alpha --yes
sed -i 's/"in-pool":"vault"/"dead":"never"/' "$catalog"
succeeds gamma mirror return offsite --to=alpha --yes
says 'not restored: dead=never'
io beta vm1 'read -P 3 0 1M'

echo 'another pair'
succeeds alpha mirror remove offsite
succeeds alpha delete vm1 --data --yes --peer-via=ssh
succeeds alpha create vm1 4M --peer-via=ssh
refused_at 1 'another source' alpha mirror add offsite --to=gamma --yes
succeeds gamma mirror remove offsite
refused_at 1 'another source' gamma mirror add offsite --from=alpha --from=beta
succeeds gamma mirror add offsite --from=alpha --from=beta --yes
state_has vm1 "$first" 1
