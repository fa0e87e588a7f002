#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With cache=none, the primary's block device loses an unflushed write, fails a
# read, or hangs in a read.  The client always gets its data from the peer.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

create_device a $SIZE
device=${disk_device[a]}

start_a ()
{
  start_node a file="$device" meta="$dir/a.meta" dead=1000 flush-every=3600
  ! grep 'cache=none has no effect' "$dir/a.log" || skip 'no direct I/O here'
}

# survive FAULT: FAULT is Python, which may change the expected data.
survive ()
{
  wait_insync 60
  [ "$(node_state a)" = primary ] || "$DUETCTL" -s "$dir/b.ctl" switchover
  wait_state a primary
  nbdsh "$proxy_uri" "
def tell_disk(command):
    with open('$dir/a.fuse/control', 'w') as control:
        control.write(command)
data, at = os.urandom(8192), 5 << 20
h.pwrite(data, at)
h.flush()
os.posix_fadvise(os.open('$device', os.O_RDONLY), 0, 0, os.POSIX_FADV_DONTNEED)
$1
assert h.pread(len(data), at) == data
h.flush()"
  wait_state b solo
  repair_disk a
  stop_node a
  start_a
}

start_a
start_node b dead=1000
wait_insync 60
choose_primary a
start_proxy

# The kernel writes the page back by itself, and no request sees that error.
survive "
tell_disk('fail w')
data = os.urandom(len(data))
h.pwrite(data, at)
assert os.system('sync $device') != 0"
survive "tell_disk('fail r')"
survive "tell_disk('hang rwf')"
wait_insync 60
cmp "$device" "$dir/b.img"
stop_node a
