#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A real thin pool gets full below both nodes, while df shows room.  After the
# pool is enlarged and the hosts are reset, the pair returns without a command,
# with all flushed data and with its snapshot.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

options=(durability=flush when-full=keep-snapshots cache=none)

start_both ()
{
  start_node a "${options[@]}"
  start_node b "${options[@]}"
  start_patient_proxy
}

boot_disks
make_thin_pool 128M
make_file_systems 400M
start_both
wait_insync
client 'fill(4)'
wait_primary
nbdcopy "$proxy_uri" "$dir/monday"
node_command "$first" snapshot create monday

# Another guest of the host leaves about 8 MiB in the pool.
in_guest 'lvcreate -V 400M -T pve/data -n other && sync'
in_guest 'lvs --noheadings -o data_percent pve/data 2> /dev/null'
in_guest "dd if=/dev/zero of=/dev/pve/other bs=1M conv=fsync \
  count=$(jq -n "128 * (100 - $said) / 100 - 8 | floor")"

# The file "flushed" gets the volume's content after each successful flush.
client "
with open('$dir/flushed', 'wb', 0) as flushed:
    flushed.write(h.pread(4 * MIB, 0))
    for n in range(4, 32):
        data = os.urandom(MIB)
        h.pwrite(data, n * MIB)
        h.flush()
        flushed.write(data)" > "$dir/client.log" 2>&1 &
tracked+=($!)
wait_for 100 "try_guest 60 'dmsetup status | grep -q out_of_data_space'" ||
  fail 'the pool does not get full'
wait_for 100 '[[ $(node_state a)$(node_state b) = failedfailed ]]' ||
  fail "a: $(node_status a .reason), b: $(node_status b .reason)"
kill_nbdkit proxy

in_guest 'lvextend -L +400M pve/data'
cut_power
boot_disks
load_lvm
mount_thin_volumes duet beta
start_both
wait_insync
flushed=$(stat -c %s "$dir/flushed")
echo "$flushed bytes were flushed"
nbdcopy "$proxy_uri" "$dir/volume"
cmp -n "$flushed" "$dir/flushed" "$dir/volume"
for node in a b; do
  nbdcopy "$(node_uri $node)/snapshot/monday" - | cmp - "$dir/monday"
done
client 'fill(4, 28)'
stop_pair
stop_guest
