#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# DRBD and duet run the same workloads in turn, on the same two machines.  In
# the end, the two copies of each must be equal.  The test prints the
# throughput.  The processors are emulated, so the figures reflect CPU cost, not
# disk speed.  FIGURES names a file for the raw figures (bench/drbd.py).
#
#   machine 1: fio --- /dev/drbd0 ------------------- machine 2: drbd
#                  --- /dev/nbd0 --- duetproxy
#                                       | local socket
#                  --- /dev/nbd1 --- node a --------- machine 2: node b
#                  --- /dev/nbd2 --- nbdkit's file plugin, one copy
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

rounds=${ROUNDS:-1}
seconds=${SECONDS_EACH:-2}
disk_mib=96
disks='drbd duet file meta'
declare -A device=([drbd]=drbd0 [proxy]=nbd0 [node]=nbd1 [file]=nbd2)
declare -A label=([drbd]='DRBD, protocol C' [node]='duet, no proxy'
                  [proxy]='duet, duetproxy' [file]='nbdkit file, one copy')
contestants='drbd node proxy file'
declare -A machine_of=() from_of=() to_of=()

# on N: directs the following in_guest commands to machine N.
on ()
{
  qemu=${machine_of[$1]}
  from_guest=${from_of[$1]}
  to_guest=${to_of[$1]}
}

# boot_machine N SERVER: a unix socket connects the two machines.  SERVER is
# "on" for the listening end and "off" for the other.  (Over TCP, QEMU would
# wait for acknowledgements.)
boot_machine ()
{
  local drives=() name
  for name in $disks; do
    truncate -s ${disk_mib}M "$dir/$name.$1"
    drives+=(-drive
             "file=$dir/$name.$1,format=raw,if=virtio,cache=unsafe")
  done
  boot_guest "${drives[@]}" \
    -netdev "stream,id=cable,server=$2,addr.type=unix,addr.path=$dir/cable" \
    -device "virtio-net-pci,netdev=cable,mac=52:54:00:00:00:0$1,romfile="
  machine_of[$1]=$qemu
  from_of[$1]=$from_guest
  to_of[$1]=$to_guest
  in_guest "ip link set eth1 up && ip addr add 10.0.3.$1/24 dev eth1"
}

# start_drbd N: both copies are empty, so no initial sync is needed.
start_drbd ()
{
  on "$1"
  in_guest 'mkdir -p /run/lock && modprobe drbd usermode_helper=/bin/true'
  in_guest 'drbdmeta --force 0 v08 /dev/vdb internal create-md'
  in_guest 'drbdsetup-84 new-resource r && drbdsetup-84 new-minor r 0 0'
  in_guest 'drbdsetup-84 attach 0 /dev/vdb /dev/vdb internal'
  in_guest "drbdsetup-84 connect r ipv4:10.0.3.$1:7788 \
    ipv4:10.0.3.$((3 - $1)):7788 --protocol=C"
}

# start_duet N NAME
start_duet ()
{
  on "$1"
  in_guest 'mkfs.ext4 -q /dev/vde && mkdir /mnt/meta'
  in_guest 'mount -t ext4 /dev/vde /mnt/meta'
  in_guest "start_nbdkit $2 -p 10811 /duet/nbdkit-duet-plugin.so \
    file=/dev/vdc meta=/mnt/meta/$2.duet control=/run/$2.ctl insecure=yes \
    listen=10.0.3.$1:7101 peer=10.0.3.$((3 - $1)):7101 \
    local-socket=/run/$2.local clients=any"
}

# cpu_ms N: prints the CPU time that machine N has used.
cpu_ms ()
{
  local -a fields
  read -r -a fields < "/proc/${machine_of[$1]}/stat"
  echo $(((fields[13] + fields[14]) * 1000 / $(getconf CLK_TCK)))
}

# measure JOB CONTESTANT [FIO-ARG...]: runs fio, and adds a line to
# $dir/figures.
measure ()
{
  local job=$1 who=$2 first second kib rate
  shift 2
  first=$(cpu_ms 1)
  second=$(cpu_ms 2)
  in_guest "fio --name=$job --bs=4k --ioengine=psync --fsync=1 --thread \
    --time_based --runtime=$seconds --group_reporting --randseed=$RANDOM \
    --output-format=terse --terse-version=3 $*"
  IFS=';' read -r kib rate < <(tail -n 1 <<< "$said" | cut -d ';' -f 47,49)
  [ "${kib:-0}" -gt 0 ] || fail "$job, $who: fio says $said"
  echo "$job $who $rate $((($(cpu_ms 1) - first) * 4000 / kib))" \
       "$((($(cpu_ms 2) - second) * 4000 / kib))" >> "$dir/figures"
}

# in_turns JOB FIO-ARG...: measures each contestant in turn.  In FIO-ARG, %s is
# replaced by the contestant's name and %d by its device.
in_turns ()
{
  local job=$1 round who args
  shift
  for ((round = 0; round < rounds; round++)); do
    for who in $contestants; do
      args=${*//%d/${device[$who]}}
      measure "$job" "$who" "${args//%s/$who}"
    done
  done
}

# median JOB CONTESTANT FIELD
median ()
{
  awk -v job="$1" -v who="$2" -v field="$3" \
    '$1 == job && $2 == who { print $field }' "$dir/figures" |
    sort -n | sed -n $(((rounds + 1) / 2))p
}

show ()
{
  local who drbd rate
  drbd=$(median "$1" drbd 3)
  printf '\n%-26s %10s %8s %22s\n' "$2" 'per second' 'to DRBD' \
    'processor time, us: 1, 2'
  for who in $contestants; do
    rate=$(median "$1" "$who" 3)
    printf '%-26s %10s %8s %15s %6s\n' "${label[$who]}" "$rate" \
      "$(awk "BEGIN { printf \"%.2f\", $rate / $drbd }")" \
      "$(median "$1" "$who" 4)" "$(median "$1" "$who" 5)"
  done
}

guest_cpus=1
boot_machine 1 on
boot_machine 2 off
start_drbd 2
start_drbd 1
in_guest 'drbdsetup-84 wait-connect 0 --wfc-timeout=30'
in_guest 'drbdsetup-84 new-current-uuid 0 --clear-bitmap'
in_guest 'drbdsetup-84 primary 0'
start_duet 2 b
start_duet 1 a
in_guest 'wait_until 30 "node_is a backup"'
# The first client makes node a the primary.
in_guest 'nbd-client 10.0.3.1 10811 /dev/nbd1'
in_guest "start_nbdkit file -U /run/file.sock \
  /duet/nbdkit-file-plugin.so /dev/vdd"
in_guest "start_proxy nbd://10.0.3.1:10811?local=/run/a.local \
  nbd://10.0.3.2:10811"
in_guest 'attach_volume /dev/nbd0'
# A node knows the program name only of a client on its local socket.
in_guest 'duetctl -s /run/a.ctl status --json | grep -q duetproxy'
in_guest 'nbd-client -unix /run/file.sock /dev/nbd2'

size=$((disk_mib - 32))M
in_turns depth-1 --filename=/dev/%d --direct=1 --rw=randwrite --size=$size
in_turns depth-32 --filename=/dev/%d --direct=1 --rw=randwrite --size=$size \
  --numjobs=32
# Two file systems cannot share the volume.
in_guest 'nbd-client -d /dev/nbd1'
contestants='drbd proxy file'
for who in $contestants; do
  in_guest "mkfs.ext4 -q -E lazy_itable_init=0 /dev/${device[$who]}"
  in_guest "mkdir /mnt/$who && mount /dev/${device[$who]} /mnt/$who"
done
in_turns ext4 --directory=/mnt/%s --rw=write --size=16M
for who in $contestants; do
  in_guest "umount /mnt/$who"
done

[ -z "${FIGURES:-}" ] || cp "$dir/figures" "$FIGURES"
contestants='drbd proxy file'
show ext4 'ext4, fsync each 4 KiB'
contestants='drbd node proxy file'
show depth-1 '4 KiB and fsync, depth 1'
show depth-32 '4 KiB and fsync, depth 32'

in_guest '/duet/duetctl detach disk && detach nbd2 && stop_nbdkit proxy'
in_guest 'drbdsetup-84 secondary 0 && drbdsetup-84 down r'
in_guest 'wait_until 30 "node_is a primary" && stop_nbdkit a'
stop_guest
on 2
in_guest 'drbdsetup-84 down r && stop_nbdkit b'
stop_guest
cmp "$dir/duet.1" "$dir/duet.2" || fail "duet's copies differ"
cmp -n $(((disk_mib - 32) << 20)) "$dir/drbd.1" "$dir/drbd.2" ||
  fail "DRBD's copies differ"
