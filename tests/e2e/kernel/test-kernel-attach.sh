#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A file system (FS, ext4 by default) on a device of duetctl attach sees no
# error if the proxy is killed or upgraded, or a node is killed.  The file
# system grows while it is mounted.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

fault_proxy_killed ()
{
  in_guest 'kill_nbdkit proxy'
  start_guest_proxy
}
heal_proxy_killed () { :; }

type=${FS:-ext4}
declare -A grow=([ext4]='resize2fs /dev/duet/disk' [xfs]='xfs_growfs /mnt/fs')
SIZE=320M
guest_cpus=1
start_pair
boot_guest
in_guest 'uname -r'
echo "Linux $said"
start_guest_proxy
in_guest attach_volume

# Swap space would hang the machine.
in_guest 'mkswap /dev/duet/disk && swapon /dev/duet/disk'
in_guest 'wait_until 20 "grep swap.space /run/attachment.log"'
in_guest 'wait_until 20 "! grep nbd /proc/swaps"'

# The command of problems.md zeroes exactly one block.
in_guest 'tr "\0" x < /dev/zero | head -c 12288 > /dev/duet/disk'
in_guest "OFFSET=4096; $(grep -o 'dd if=/dev/zero .*' docs/problems.md)"
in_guest 'head -c 12288 /dev/duet/disk | tr -d x | wc -c'
[ "$said" = 4096 ] || fail "$said bytes were overwritten"

in_guest "disk=/dev/duet/disk; make_fs $type"
in_guest 'start_pauses /mnt/fs/pause'
start_in_guest fio 'fio_rounds /mnt/fs/fio'

for fault in none proxy_upgraded primary_killed proxy_upgraded backup_killed; do
  with_fault $fault
  with_fault proxy_killed
  with_fault proxy_killed
done

wait_insync 60
wait_primary
ctl "$first" resize 512M || fail "$(cat "$dir/says")"
in_guest 'wait_until 20 "grep has.grown /run/attachment.log"'
in_guest "${grow[$type]}"
in_guest '[ "$(df -m /mnt/fs | awk "END { print \$2 }")" -gt 400 ]'

in_guest 'touch /run/enough'
await_guest fio
in_guest stop_pauses
in_guest 'tail -n 1 /run/fio.log; cat /run/attachment.log'
echo "$said"
! try_guest 20 'duetctl detach disk' || fail 'detached while it is mounted'
in_guest 'umount /mnt/fs'
patience_s=120 in_guest "check_fs $type"
in_guest 'duetctl detach disk'
in_guest 'job_ends attachment'
# Allow the kernel's messages about the lost NBD connections.
stop_guest 'block nbd[0-9]'
stop_pair
