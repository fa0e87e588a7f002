#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node has its data on NFS, with the Linux server and client.  When the export
# is full or its quota is used up, the node fails and reports the reason.  All
# writes that were acknowledged before are stored.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

fill='yes | dd of=/dev/nbd0 bs=1M seek=8 count=72 iflag=fullblock conv=fsync'

# run_out FOLDER REASON: exports FOLDER, and creates a volume on it that exceeds
# the available space.  Writes until the client sees an error.  The node must
# then report REASON.
run_out ()
{
  in_guest "export_nfs $1"
  in_guest "start_nbdkit a -U /run/a.sock /duet/nbdkit-duet-plugin.so \
    file=/mnt/nfs/a.img size=80M peer=none control=/run/a.ctl"
  in_guest 'nbd-client -unix /run/a.sock /dev/nbd0'
  in_guest 'wait_until 10 "[ \$(cat /sys/block/nbd0/size) -gt 0 ]"'
  in_guest 'dd if=/run/data of=/dev/nbd0 bs=1M conv=fsync'
  ! try_guest 120 "$fill" || fail "$1 did not run out of space"
  in_guest 'wait_until 20 "node_is a failed"'
  in_guest 'duetctl -s /run/a.ctl status'
  grep -q "$2" <<< "$said" || fail "$1: $said"
  in_guest 'detach nbd0'
  in_guest 'stop_nbdkit a'
  # Remount, so that the data is not read from the NFS client's cache.
  in_guest 'umount /mnt/nfs && mount.nfs4 127.0.0.1:/ /mnt/nfs'
  in_guest 'head -c 8388608 /mnt/nfs/a.img | cmp - /run/data'
  in_guest 'umount /mnt/nfs'
}

truncate -s 80M "$dir/full.img"
truncate -s 320M "$dir/quota.img"
boot_guest -drive "file=$dir/full.img,format=raw,if=virtio,cache=unsafe" \
  -drive "file=$dir/quota.img,format=raw,if=virtio,cache=unsafe"
in_guest 'mkdir /mnt/full /mnt/quota; modprobe xfs'
in_guest 'mkfs.ext4 -q /dev/vdb && mount -t ext4 /dev/vdb /mnt/full'
in_guest 'mkfs.xfs -q /dev/vdc && mount -t xfs -o uquota /dev/vdc /mnt/quota'
in_guest 'xfs_quota -x -c "limit bhard=60m 1000" /mnt/quota'
in_guest 'dd if=/dev/urandom of=/run/data bs=1M count=8'
run_out /mnt/full 'no space is left'
run_out /mnt/quota 'no space is left\|the quota for the data file'
stop_guest nbd0
