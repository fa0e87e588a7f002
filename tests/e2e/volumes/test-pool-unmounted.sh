#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A pool is unmounted lazily under running nodes.  That is reported.  The nodes
# keep writing to the disk, and nothing is written below the mount point.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/pool-functions.sh

start_hosts peer-via=ssh clients=one dead=4s
on_machine beta umount /var/lib/duet
mount_new_disk beta /var/lib/duet ext4
create_volumes
pool_is beta default working
start_guests

on_machine beta umount --lazy /var/lib/duet
check_pools beta
pool_is beta default missing
duetctl_at beta monitor || true
said 'no file system is mounted'
[ -z "$(on_machine beta find /var/lib/duet -type f)" ] ||
  fail "the system disk has $(on_machine beta find /var/lib/duet -type f)"

on_machine beta mount "${disk_device[$disk]}" /var/lib/duet
check_pools beta
for name in "${volumes[@]}"; do
  succeeds alpha wait insync "$name" --snapshots --timeout=90
done
stop_guests
have_two_copies /var/lib/duet
monitor_says beta 'no problems'
