#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The disk of a named pool dies under busy and idle volumes, and is replaced.
# The next disk hangs.  Its host keeps reporting, and follows the record.  When
# the disk answers again, each of its files is found under its present name.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/pool-functions.sh

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta root@gamma --yes
mount_pool alpha /srv/slow 400
mount_pool gamma /srv/slow 400
mount_new_disk beta /srv/slow xfs
succeeds alpha pool add slow /srv/slow
set_in_pair alpha dead=2s
create_volumes --pool=slow --to=alpha,beta

echo 'The disk dies'
start_guests
for kind in $(short_or_long ext4 'ext4 ext4'); do
  replace_dead_disk slow /srv/slow "$kind"
done
stop_guests
have_two_copies /srv/slow/duet
all_is_well alpha beta gamma

echo 'The file system of another pool is the wrong one'
check_pools gamma
on_machine gamma mount --bind /srv/slow /var/lib/duet
on_machine gamma sh -ec 'umount /srv/slow; mount -t tmpfs tmpfs /srv/slow'
check_pools gamma
pool_is gamma default missing
succeeds gamma list
said 'pool default on gamma: .* the file system of another pool'
on_machine gamma umount /var/lib/duet
check_pools gamma

echo 'The disk hangs under idle volumes'
hang_disk "$disk"
pool_is beta slow hung
wait_for 30 '[ "$(members_on alpha)" = 0 ]' ||
  fail "$(on_machine alpha duetctl list)"
lists gamma '^warning: pool slow on beta: the disk of /srv/slow does not answer'
succeeds gamma host
said '^beta  *up'
refused_at 1 'beta cannot write to the pool' gamma create new 8M --pool=slow \
  --to=alpha,beta

echo 'Its host follows each change'
succeeds gamma delete vm1 --data --yes
succeeds gamma rename vm2 vm1
succeeds gamma rename vm3 vm2
succeeds gamma create vm3 8M --pool=slow
succeeds gamma move vm4 --from=beta
does beta vm1 'read -P 102 5M 2M'
does beta vm2 'read -P 103 5M 2M'
does beta vm3 'read -P 0 0 8M'
does beta vm4 'write -P 9 5M 2M'
succeeds beta host maintenance
succeeds beta host maintenance --stop

echo 'The disk answers again'
repair_disk "$disk"
pool_is beta slow working
for name in vm1 vm2; do
  is_on $name alpha,beta
  cmp "$(root_of alpha)/srv/slow/duet/$name.img" \
    "$(root_of beta)/srv/slow/duet/$name.img"
done
# The copy of vm4 has nothing of its own.  That of the deleted volume may stay.
wait_for 60 "! ls '$(root_of beta)'/srv/slow/duet/vm[34].* &&
  ! on_machine beta duetctl list | grep 'copy of vm4'" ||
  fail "$(on_machine beta duetctl list)"
[ ! -e "$(root_of beta)/etc/duet/cluster-left.json" ]
