#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# measure-zfs.sh snapshots [BUILD...]: the rate of writes on real ZFS without
# and with a snapshot, and the transaction groups that they cause.  The nodes of
# each build folder run in turn in the same guest, ROUNDS (3) times.
#
# measure-zfs.sh blocks: the bytes that ZFS writes to its disk per byte of the
# client, for several values of recordsize and volblocksize.
#
# measure-zfs.sh direct: the bytes that ZFS reads from its disk, and the time,
# for reads of 4 KiB with and without O_DIRECT.  The caches are empty.
#
# measure-zfs.sh reads [BUILD...]: the rate of cached reads of 4 KiB through a
# local proxy.  Each build folder has a node, and they take turns.
#
# The guest is emulated, so compare rates only within one run.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

writes=${WRITES:-256} # a power of two, from 16 to 256

# Prints the rate of writes of 4 KiB, with a flush after each eighth.  As on
# a large disk, each write has its own record and its own piece of a snapshot.
small_writes ()
{
  client "
began = time.monotonic()
for n in range($writes):
    h.pwrite(os.urandom(4 * KIB), n * 97 % $writes * $1 * KIB)
    if n % 8 == 7:
        h.flush()
print(round($writes / (time.monotonic() - began), 2))"
}

# measure_rate LABEL
measure_rate ()
{
  local before rate
  in_guest 'zpool sync'
  read_txg
  before=$txg
  rate=$(small_writes 64)
  read_txg
  echo "$1: $rate writes/s, $((txg - before)) transaction groups"
}

# The guest gets ZFS, and the plugin of each of $builds in /run/plugins/NUMBER.
boot_with_plugins ()
{
  local number
  mkdir "$dir/plugins"
  for number in "${!builds[@]}"; do
    install -D -t "$dir/plugins/$number" \
      "${builds[number]}/nbdkit-duet-plugin.so"
  done
  tar -cf "$dir/plugins.tar" -C "$dir" plugins
  boot_disks -drive "file=$dir/plugins.tar,format=raw,if=virtio"
  in_guest 'tar -xf /dev/vdc -C /run'
  make_rpool
  make_file_systems 200M
}

measure_snapshots ()
{
  local builds=("${@:-$BUILD}") number round
  boot_with_plugins
  for ((round = 0; round < ${ROUNDS:-3}; round++)); do
    for number in "${!builds[@]}"; do
      programs=/run/plugins/$number
      start_node a durability=flush
      start_node b durability=flush
      wait_insync
      start_patient_proxy
      client "fill($((writes / 16)))"
      measure_rate "${builds[number]}, no snapshot"
      wait_primary
      node_command "$first" snapshot create monday
      measure_rate "${builds[number]}, with a snapshot"
      stop_nbdkit proxy
      stop_node a
      stop_node b
      in_guest 'rm -r /var/lib/duet/* /var/lib/beta/*'
    done
  done
}

# disk_bytes COMMAND...: sets $bytes to what the disk gets during COMMAND and
# the next sync of the pool.
disk_bytes ()
{
  local sectors='zpool sync; awk "{ print \$7 }" /sys/block/vdb/stat' before
  in_guest "$sectors"
  before=$said
  "$@" > /dev/null
  in_guest "$sectors"
  bytes=$(((said - before) * 512))
}

# measure_amplification LABEL FILE: for a node without a peer.
measure_amplification ()
{
  local large
  in_guest "start_nbdkit a -i 0.0.0.0 -p 10811 /duet/nbdkit-duet-plugin.so \
    insecure=yes \
    file=$2 meta=/var/lib/duet/meta size=32M durability=flush dead=60s \
    peer=none"
  disk_bytes client "fill($((writes / 8)))"
  large=$bytes
  disk_bytes small_writes 128
  printf '%s: writes of 1 MiB %.1f, of 4 KiB %.1f\n' "$1" \
    "$(jq -n "$large / $writes / 131072")" "$(jq -n "$bytes / $writes / 4096")"
  stop_node a
  in_guest 'rm -r /var/lib/duet/*'
}

measure_blocks ()
{
  local size
  client_uri=$(node_uri a)
  boot_disks
  make_rpool
  make_file_systems 200M
  for size in 4K 16K 64K 128K; do
    in_guest "zfs set recordsize=$size rpool/duet"
    measure_amplification "recordsize=$size" /var/lib/duet/vm.img
  done
  for size in 16K 64K; do
    in_guest "zfs create -s -V 32M -o volblocksize=$size rpool/volume"
    in_guest 'wait_until 10 "[ -b /dev/zd0 ]"'
    measure_amplification "volblocksize=$size" /dev/zd0
    in_guest 'zfs destroy rpool/volume'
  done
}

measure_direct ()
{
  local file=/var/lib/duet/vm.img flag before
  local counters='echo $(cut -d " " -f 1 /proc/uptime)'
  counters+=', $(awk "{ print \$3 }" /sys/block/vdb/stat)'
  boot_disks
  make_rpool
  make_file_systems 200M
  in_guest "dd if=/dev/urandom of=$file bs=1M count=8"
  for flag in fullblock direct fullblock direct; do
    in_guest 'zpool export rpool && zpool import -d /dev/vdb1 rpool'
    in_guest "$counters"
    before=$said
    in_guest "dd if=$file of=/dev/null bs=4k iflag=$flag"
    in_guest "$counters"
    printf 'iflag=%s: %.2f s, %.1f bytes per byte\n' "$flag" \
      "$(jq -n "[$said][0] - [$before][0]")" \
      "$(jq -n "([$said][1] - [$before][1]) / 16384")"
  done
}

# run_fio NUMBER OPTION...: sets $said to the rate of reads.  fio checks them.
run_fio ()
{
  in_guest "fio --name=job --ioengine=nbd --size=8M --bs=4k --minimal \
    --uri=nbd+unix:///?socket=/run/proxy$1.sock --output=/run/fio.out \
    --verify=pattern --verify_pattern=%o --verify_state_save=0 ${*:2}"
  in_guest 'cut -s -d ";" -f 8 /run/fio.out'
}

measure_reads ()
{
  local builds=("${@:-$BUILD}") number round depth
  boot_with_plugins
  for number in "${!builds[@]}"; do
    in_guest "start_nbdkit node$number -U /run/node$number.sock \
      /run/plugins/$number/nbdkit-duet-plugin.so peer=none dead=60s size=8M \
      file=/var/lib/duet/$number.img durability=flush cache=none \
      local-socket=/run/$number.local"
    in_guest "start_server_of /duet/duetproxy proxy$number timeout=60s \
      -U /run/proxy$number.sock \
      'node=nbd+unix:///?socket=/run/none&local=/run/$number.local'"
    run_fio "$number" --rw=write --iodepth=16
  done
  for depth in 1 16; do
    for ((round = 0; round < ${ROUNDS:-3}; round++)); do
      for number in "${!builds[@]}"; do
        run_fio "$number" --rw=randread --iodepth=$depth
        echo "${builds[number]}, depth $depth: $said reads/s"
      done
    done
  done
}

case ${1:-} in
  reads) measure_reads "${@:2}" ;;
  snapshots) measure_snapshots "${@:2}" ;;
  blocks) measure_blocks ;;
  direct) measure_direct ;;
  *) fail 'usage: measure-zfs.sh snapshots|reads [BUILD...] | blocks|direct' ;;
esac
stop_guest
