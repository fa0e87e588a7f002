#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The free space in list, pool list, status and the mail respects a real thin
# pool: its data and its metadata, also below dm-crypt and a partition.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

MIB=$((1 << 20))

# Sets $pool_free to the free bytes of the pool, as LVM reports them.
ask_lvm ()
{
  in_guest 'sync; lvs --noheadings -o data_percent pve/data 2> /dev/null'
  pool_free=$(jq -n "128 * $MIB * (100 - $said) / 100 | floor")
}

# expect_pool_free WHAT BYTES
expect_pool_free ()
{
  (($2 > pool_free - MIB && $2 < pool_free + MIB)) ||
    fail "$1 shows $2 free bytes, and the thin pool has $pool_free"
}

# create_device NAME TABLE
create_device ()
{
  in_guest "dmsetup create $1 --noudevsync --table '$2' && dmsetup mknodes $1"
}

boot_disks
make_thin_pool 128M
make_file_systems 400M
in_guest 'export DUET_CONF_DIR=/tmp DUET_NODE=alpha'
in_guest 'echo node=alpha 127.0.0.1 > /tmp/pair.conf'
in_guest '{ cat /tmp/pair.conf; echo size=32M; } > /tmp/vm.conf'
# ext4 would otherwise allocate its inode tables during the comparisons.
for node in a b; do
  in_guest "mount -o remount,noinit_itable ${folder_of[$node]}"
done
start_pair
start_patient_proxy
client 'fill(2)'

echo '--- data'
ask_lvm
in_guest 'duetctl list --hosts --json'
expect_pool_free list "$(jq '.[0].free_bytes' <<< "$said")"
wait_for 20 '(($(node_status a .space.free_bytes) < 128 * MIB))' ||
  fail "the node does not know the thin pool: $(node_status a .space)"
expect_pool_free status "$(node_status a .space.free_bytes)"

echo '--- a discard of a client returns space to the pool'
before=$pool_free
client 'h.trim(2 * MIB, 0)'
wait_for 30 'ask_lvm; ((pool_free > before + 3 * MIB))' ||
  fail "the pool had $before free bytes, and has $pool_free"

echo '--- dm-crypt and a partition'
in_guest 'lvcreate -V 400M -T pve/data -n other && modprobe -a dm-crypt xts ecb'
create_device vault \
  "0 409600 crypt aes-xts-plain64 $(printf %064d 1) 0 /dev/pve/other 0"
# This is how kpartx makes a partition of a device-mapper device.
create_device vault1 '0 400000 linear /dev/mapper/vault 2048'
in_guest 'mkfs.ext4 -q -O ^has_journal /dev/mapper/vault1 && mkdir /mnt/vault'
in_guest 'mount -t ext4 -o noinit_itable /dev/mapper/vault1 /mnt/vault'
in_guest 'duetctl pool add vault /mnt/vault'
ask_lvm
in_guest 'duetctl pool list --json'
expect_pool_free 'pool list' "$(jq '.[1].hosts[0].free_bytes' <<< "$said")"

echo '--- the mail, when another volume fills the pool'
in_guest 'printf "#!/bin/sh\ncat >> /tmp/mail\n" > /tmp/sendmail'
in_guest 'chmod +x /tmp/sendmail && mkdir /var/lib/duet-monitor'
in_guest 'printf "sendmail=/tmp/sendmail\ndelay=1s\n" > /tmp/monitor.rc'
try_guest 60 'duetctl monitor' || true
[[ $said != *'nearly full'* ]] || fail "$said"
in_guest "dd if=/dev/zero of=/dev/pve/other bs=1M seek=210 conv=fsync \
  count=$((pool_free / MIB - 6))"
wait_for 30 "try_guest 60 'duetctl monitor; grep -q thin /tmp/mail'" ||
  fail "no mail: $said"
in_guest 'cat /tmp/mail'
[[ $said = *9[0-9]' % of the thin pool pve-data-tpool are used'* ]] ||
  fail "$said"

echo '--- metadata, below a block device that a node uses without a file system'
# LVM cannot make a pool with so little metadata.
in_guest 'lvcreate -L 32M -n small pve'
create_device meta '0 320 linear /dev/pve/small 0'
create_device data '0 32768 linear /dev/pve/small 2048'
create_device pool '0 32768 thin-pool /dev/mapper/meta /dev/mapper/data 128 0'
in_guest 'dmsetup message pool 0 create_thin 0'
create_device raw '0 65536 thin /dev/mapper/pool 0'
in_guest '{ cat /tmp/vm.conf; echo file=/dev/mapper/raw; } > /tmp/raw.conf'
# Each thin device needs a block of metadata.
for ((id = 1; id < 40; id++)); do
  try_guest 60 "dmsetup message pool 0 create_thin $id" || break
done
# On a busy machine, duetctl may continue before dmsetup has answered.
report='/dev/mapper/raw: .* of the metadata of the thin pool pool '
wait_for 30 "try_guest 60 \"duetctl monitor | grep '$report'\"" ||
  fail 'the monitor does not report the metadata'
stop_pair
cut_power
