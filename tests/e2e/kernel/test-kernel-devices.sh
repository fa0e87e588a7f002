#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl attaches more volumes than the nbd module has devices, even if a
# program has an unused device open.  detach is refused while a program, a mount
# or a loop device uses the device, but waits for a short use.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

# refused USER: v1 is not detached, and its device still works.
refused ()
{
  ! try_guest 60 'duetctl detach v1' || fail "detached in spite of $1"
  [[ $said == *'v1 is in use'* ]] || fail "$1: $said"
  in_guest 'dd if=$disk of=/dev/null bs=4k count=1 iflag=direct'
}

# hold DEVICE: a program has it open until `release`.
hold ()
{
  in_guest 'rm -f /run/held /run/enough'
  start_in_guest hold \
    "exec 5< $1; touch /run/held; until is_enough; do sleep 0.2; done"
  in_guest 'wait_until 20 "[ -e /run/held ]"'
}

release ()
{
  in_guest 'touch /run/enough'
  await_guest hold
}

guest_cpus=1
start_pair
boot_guest
start_guest_proxy
in_guest '[ -e /sys/block/nbd15 ] && [ ! -e /sys/block/nbd16 ]'

# All volumes share one proxy.  They are attached at the same time, as at boot.
hold /dev/nbd0
in_guest 'mkdir -p /run/duetproxy'
for i in {1..20}; do
  in_guest "ln -s /run/proxy.sock /run/duetproxy/v$i.sock"
  start_in_guest "v$i" "duetctl attach v$i --foreground"
done
for i in {1..20}; do
  in_guest "wait_until 15 'grep is.attached /run/v$i.log'"
done
release
in_guest 'cut -d " " -f 2 /run/v*.log | sort -u'
[ "$(wc -l <<< "$said")" = 20 ] || fail "not 20 devices: $said"
echo "attached: ${said//$'\n'/ }"
for device in $said; do
  in_guest "dd if=$device of=/dev/null bs=4k count=1 iflag=direct"
  in_guest "grep -x 1000 /sys/block/${device#/dev/}/queue/io_timeout"
done
for i in {2..20}; do
  in_guest "duetctl detach v$i && job_ends v$i"
done

in_guest 'disk=$(cut -d " " -f 2 /run/v1.log)'
hold '$disk'
refused 'a program'
release

in_guest 'printf "n\np\n1\n\n\nw\n" | fdisk $disk'
hold '${disk}p1'
refused 'a program on a partition'
release

in_guest 'modprobe loop && mkdir /mnt/fs'
in_guest 'mkfs.ext4 -qF -E offset=1048576 $disk 16M'
in_guest 'losetup -o 1048576 /dev/loop0 $disk && mount /dev/loop0 /mnt/fs'
in_guest 'echo written > /mnt/fs/file'
refused 'a loop device'
in_guest 'umount /mnt/fs && losetup -d /dev/loop0'

# The refusals have no later effect: the device survived its last close.
in_guest 'dd if=$disk bs=1M count=17 iflag=direct | grep -qa written'

# This program closes the device when detach waits for it.  Its cached write is
# not lost.
in_guest 'rm /run/held'
start_in_guest short 'exec 5> $disk; echo cached >&5; touch /run/held; '\
'wait_until 20 "ps | grep [d]etach.v1"; sleep 1'
in_guest 'wait_until 20 "[ -e /run/held ]"'
in_guest 'duetctl detach v1 && job_ends v1'
wait_primary
[ "$(head -c 6 "$dir/$first.img")" = cached ] || fail 'a cached write is lost'

# A named device is created too.  --force ignores the users of the device.
start_in_guest v1 'duetctl attach v1 /dev/nbd40 --foreground'
in_guest 'wait_until 15 "grep nbd40.is.attached /run/v1.log"'
hold /dev/nbd40
in_guest 'duetctl detach --force v1'
release
in_guest 'wait_until 15 "[ ! -e /sys/block/nbd40/pid ]"'
stop_guest 'block nbd[0-9]'
stop_pair
