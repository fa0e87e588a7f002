# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2120
#
# disks-functions.sh: two nodes on real ZFS or a real thin pool of LVM, in the
# guest of the kernel tests.  Sourced after functions.sh.
#
#   client --- proxy on the host --- user network ---> nodes in the guest
#
# The node a has its files in /var/lib/duet, and b in /var/lib/beta.  Both file
# systems are made by the script of "duetctl setup".  The client and the
# proxy survive a reset of the guest.

export GUEST_DISKS=yes
. tests/e2e/lib/kernel-functions.sh

# The proxy is on another machine.  Each test selects durability= and cache=.
LOCAL=
SIZE=32M
WRITER=$BUILD/tests/tool-writer
guest_cpus=1 guest_mib=768 guest_words='cryptomgr.notests=1 init_on_alloc=0'
declare -A folder_of=([a]=/var/lib/duet [b]=/var/lib/beta)
declare -A number_of=([a]=1 [b]=2)
guest_net=user
for node in a b; do
  guest_net+=",hostfwd=tcp:127.0.0.1:${nbd_port[$node]}"
  guest_net+="-:$((10810 + number_of[$node]))"
done
programs=/duet # the folder in the guest that has the plugin

# ----------------------------------------------------------------- machine

# boot_disks [ARG...]: the guest's /dev/vdb has 1 GiB and survives a reset.
boot_disks ()
{
  truncate -s 1G "$dir/disk"
  # QEMU is slow at the instructions with which newer processors copy memory.
  boot_guest -cpu Nehalem \
    -drive "file=$dir/disk,format=raw,if=virtio,cache=unsafe" "$@"
  in_guest 'mount -t tmpfs -o mode=755 tmpfs /var && chmod 1777 /run'
  in_guest 'mkdir /var/lib /run/lock /run/lvm.conf.d'
}

# Ends the guest as a power cut does: it loses all its caches.
cut_power ()
{
  kill -KILL "$qemu"
  wait "$qemu" 2> /dev/null || true
}

# Makes /dev/vdb1, because Proxmox VE installs its pools in a partition.
make_partition ()
{
  in_guest "printf 'n\np\n1\n2048\n\nw\n' | fdisk -u /dev/vdb"
}

# make_file_systems SIZE: as "duetctl setup --size" does, for both nodes.
make_file_systems ()
{
  local node
  for node in a b; do
    in_guest "sed s/duet/${folder_of[$node]##*/}/g /duet/prepare.sh > /run/step"
    in_guest "bash /run/step make_space $1"
    in_guest "chown 1000 ${folder_of[$node]}"
  done
}

# --------------------------------------------------------------------- ZFS

# Without a timer, only a request or a lot of new data syncs the pool.  So the
# syncs can be counted, and a reset loses all that is not in the intent log.
load_zfs ()
{
  in_guest 'modprobe -qa zlib_deflate zlib_inflate; insmod /lib/modules/spl.ko'
  in_guest 'insmod /lib/modules/zfs.ko zfs_txg_timeout=3600'
  in_guest 'export ZPOOL_IMPORT_UDEV_TIMEOUT_MS=0'
}

# The pool has the settings of Proxmox VE's installer.
make_rpool ()
{
  load_zfs
  make_partition
  in_guest "zpool create -m none -o ashift=12 -O compression=on \
    -O relatime=on rpool /dev/vdb1"
}

import_rpool ()
{
  in_guest 'zpool import -f -d /dev/vdb1 rpool'
}

# Sets $txg to the number of the pool's open transaction group.  Each sync of
# the pool increases it.
read_txg ()
{
  in_guest 'tail -n 1 /proc/spl/kstat/zfs/rpool/txgs'
  txg=${said%% *}
}

# --------------------------------------------------------------------- LVM

# The guest has neither udev nor dmeventd.  A write to a full pool fails after
# one second instead of 60.
load_lvm ()
{
  in_guest 'modprobe dm-thin-pool no_space_timeout=1'
  in_guest "echo 'activation { udev_sync=0 udev_rules=0 monitoring=0 }' \
    > /etc/lvm/lvm.conf"
  # The mount of busybox would pass systemd's options in fstab to the kernel.
  in_guest "echo 'mount () { set -- \$(grep \" \$1 \" /etc/fstab); \
    command mount -t \$3 -o \${4%%,nofail*} \$1 \$2; }' > /run/mount.sh"
  in_guest 'export BASH_ENV=/run/mount.sh'
}

# make_thin_pool SIZE: the pool pve/data, as Proxmox VE's installer names it.
make_thin_pool ()
{
  load_lvm
  make_partition
  in_guest "vgcreate pve /dev/vdb1 && lvcreate -L $1 -T pve/data"
}

# mount_thin_volumes NAME...: activates them in this order, which determines
# their device numbers.
mount_thin_volumes ()
{
  local name
  for name; do
    in_guest "lvm lvchange -ay pve/$name && mkdir -p /var/lib/$name && \
      mount -t ext4 -o discard /dev/pve/$name /var/lib/$name"
  done
}

# ------------------------------------------------------------------- nodes

# start_node NAME [PARAMETER...]: as in production, the node is not root.
start_node ()
{
  local number=${number_of[$1]}
  in_guest "rm -f /run/$1.ctl; start_server_of unprivileged $1 \
    -i 0.0.0.0 -p $((10810 + number)) $programs/nbdkit-duet-plugin.so \
    file=${folder_of[$1]}/vm.img size=$SIZE control=/run/$1.ctl dead=60s \
    listen=127.0.0.1:$((7100 + number)) peer=127.0.0.1:$((7103 - number)) \
    insecure=yes clients=$CLIENTS when-full=$WHEN_FULL ${*:2}"
}

stop_node () { in_guest "stop_nbdkit $1"; }

ask_status ()
{
  try_guest 20 "duetctl -s /run/$1.ctl status --json" || return
  echo "$said"
}

# node_command NAME ARGUMENT...: runs duetctl, which has to succeed.
node_command ()
{
  in_guest "duetctl -s /run/$1.ctl ${*:2}"
}

wait_state () { node_command "$1" wait "$2" --timeout=200; }

wait_insync ()
{
  wait_state a insync
  wait_state b insync
}

start_patient_proxy ()
{
  start_proxy timeout=60s
}

identical ()
{
  in_guest "cmp ${folder_of[a]}/vm.img ${folder_of[b]}/vm.img"
}

# ------------------------------------------------------------------ client

# client CODE: Python with a handle h.  Each write is durable when this returns.
client ()
{
  timeout 600 /usr/bin/python3 -c "
import nbd, os, sys, time
KIB, MIB = 1 << 10, 1 << 20
h = nbd.NBD()
h.add_meta_context('base:allocation')
h.connect_uri(sys.argv[1])
def fill(mib, first=0):
    for n in range(first, first + mib):
        h.pwrite(os.urandom(MIB), n * MIB)
$1
h.flush()
h.shutdown()" "${client_uri:-$proxy_uri}"
}

# Starts a client that remembers what it must read back.
start_writer ()
{
  "$WRITER" run "$proxy_uri" "$dir/writer.state" area=$((8 << 20)) \
    max=16384 connections=1 patience=600 "$@" >> "$dir/writer.log" 2>&1 &
  writer=$!
  tracked+=("$writer")
}

# wait_for_writes COUNT: until the writer has that many further answers.
wait_for_writes ()
{
  local count="\"$WRITER\" count $dir/writer.state" before
  wait_for 60 "$count" || fail 'the writer does not start'
  before=$(eval "$count")
  wait_for 100 "! is_alive $writer || { sleep 0.5
    [ \$($count) -ge $((before + $1)) ]; }" || fail 'the writer is stuck'
  is_alive "$writer" || fail "$(cat "$dir/writer.log")"
}

# The writer checks all its data before it ends.
stop_writer ()
{
  kill -TERM "$writer"
  wait "$writer" || fail "$(cat "$dir/writer.log")"
}

# expect_no_complaint: neither node has doubted its disk since the last call.
expect_no_complaint ()
{
  ! grep -aE 'have changed|was written, or replaced|restored|does not have' \
    "$dir/guest.log" || fail 'a node doubts its disk'
}

# resets_under_writes COMMAND: cuts the power of both nodes while a client
# writes.  After each boot, COMMAND mounts the file systems.
resets_under_writes ()
{
  local round
  for ((round = $(short_or_long 1 10); round > 0; round--)); do
    start_writer
    wait_for_writes $((100 + RANDOM % 100))
    cut_power
    # The proxy must not repair the volume by sending a request again.
    kill -KILL "$writer"
    wait "$writer" 2> /dev/null || true
    kill_nbdkit proxy
    boot_disks
    "$1"
    start_pair
    start_patient_proxy
    "$WRITER" verify "$proxy_uri" "$dir/writer.state"
    wait_insync
    identical
  done
}
