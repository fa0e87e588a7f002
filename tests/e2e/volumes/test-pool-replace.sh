#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A disk of a pair dies under busy and idle volumes, and is replaced.  The
# replacement of a working disk is refused while that has the only copy of
# anything.  With two new disks, a volume is lost, and does not begin empty.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/pool-functions.sh

start_hosts peer-via=ssh clients=one dead=4s
on_machine beta umount /var/lib/duet
mount_new_disk beta /var/lib/duet ext4
create_volumes

echo 'One check of all volumes syncs once, and not more than twice a minute'
pool_is beta default working
on_machine beta strace -f -o /root/calls -e trace=fsync,fdatasync -y \
  duetctl pool --scheduled
[ "$(grep -c /var/lib/duet "$(root_of beta)/root/calls")" = 1 ] ||
  fail "$(cat "$(root_of beta)/root/calls")"
on_machine beta systemctl show duet-pool-check.timer |
  grep 'OnUnitInactiveUSec=30s'

echo 'The disk dies'
start_guests
for kind in $(short_or_long ext4 'xfs ext4'); do
  replace_dead_disk default /var/lib/duet "$kind"
done
stop_guests
have_two_copies /var/lib/duet
monitor_says alpha 'no problems'
monitor_says beta 'no problems'

echo 'A full pool has not failed'
on_machine beta sh -c 'fallocate -l $(($(df -B1 --output=avail /var/lib/duet |
  tail -n 1) - 500000)) /var/lib/duet/junk'
check_pools beta
pool_is beta default full
[ "$(members_on alpha)" = ${#volumes[@]} ] || fail 'a copy was given up'
on_machine beta rm /var/lib/duet/junk

echo 'The only current copy stays'
on_machine alpha systemctl stop duet@vm1
does beta vm1 'write -P 7 0 1M'
refused_at 1 'vm1: its node on alpha does not answer' beta pool replace default
said '--lose=vm1$'
refused_at 1 'vm1: its node' beta pool replace default --lose=vm2
on_machine beta systemctl is-active duet@vm1 duet@vm2
[ ! -e "$(root_of beta)/etc/duet/pool-default.replacing" ]
on_machine alpha systemctl start duet@vm1
succeeds beta wait insync vm1 --timeout=60

echo 'The host boots without its disk, and its idle peers wait'
succeeds beta pool replace default
succeeds beta list
said 'the replacement of its disk is not complete'
succeeds beta pool replace default --stop
for name in "${volumes[@]}"; do
  succeeds beta wait insync "$name" --timeout=60
done
cut_power beta
give_power beta
await alpha vm2 '.peer.connected == false'
refused_at 1 'may have writes that alpha lacks' beta pool replace default
succeeds beta pool replace default "$(grep -o -e '--lose=.*' "$dir/says")"
said 'the replacement is complete'
have_two_copies /var/lib/duet

echo 'The new disk is too small, and is exchanged again'
succeeds alpha create large 64M
does alpha large 'write -P 9 0 64M'
# The data of this volume fits, but its snapshot does not.
small_mib=$((${#volumes[@]} * 6 + 32))
succeeds alpha create emptied ${small_mib}M
does alpha emptied "write -P 9 0 ${small_mib}M"
succeeds alpha snapshot create filled emptied
does alpha emptied "discard 0 ${small_mib}M"
succeeds beta pool replace default
on_machine beta umount /var/lib/duet
mount_pool beta /var/lib/duet $small_mib
# These copies get their room first.
for name in emptied vm1; do
  on_machine beta systemctl start duet@$name
  await beta $name '.reason | test("blank")'
  succeeds alpha promote --force $name
  succeeds beta wait insync $name --timeout=60
done
succeeds beta wait insync vm1 --snapshots --timeout=60
refused_at 1 'the new disk is full' beta pool replace default
said 'seems too small'
said 'emptied is not refilled: some snapshots do not arrive .filled'
refused_at 1 'the new disk is full' beta pool replace default
succeeds beta wait insync vm1 --timeout=0
succeeds beta pool replace default --stop
succeeds beta pool replace default
on_machine beta umount /var/lib/duet
mount_new_disk beta /var/lib/duet ext4
succeeds beta pool replace default
said 'the replacement is complete'
succeeds alpha delete large --data --yes
succeeds alpha delete emptied --data --yes

echo 'Both hosts get a new disk'
succeeds alpha rename vm2 renamed
for host in alpha beta; do
  # A check of the pool that is running would keep it busy.
  on_machine $host sh -ec 'systemctl stop "duet@*" "duet-pool-check.*"
    mount --mkdir --bind /var/lib/duet /old; umount /var/lib/duet'
  mount_pool $host /var/lib/duet 64
  on_machine $host systemctl start duet@renamed
done
lists alpha '^renamed .*the volume is lost'
lists beta '^renamed .*the volume is lost'
! timeout 5 qemu-io -f raw -c 'read 0 4k' "$(uri alpha renamed)" ||
  fail 'a client gets an empty volume'

echo 'The old disk of one host brings the volume back'
on_machine alpha sh -ec 'systemctl stop "duet@*"; umount /var/lib/duet
  mount --bind /old /var/lib/duet; systemctl start duet@renamed'
does alpha renamed 'read -P 102 5M 2M'
succeeds beta wait insync renamed --snapshots --timeout=60

echo 'A lost volume can be deleted, and its name used again'
succeeds alpha delete vm1 --data --yes
no_trace_of vm1
succeeds alpha create vm1 8M
does alpha vm1 'read -P 0 0 8M'
