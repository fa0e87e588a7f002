#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With cache=none, the primary's block device loses an unflushed write, fails a
# read, or hangs in a read.  The client always gets its data from the peer.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_root
require_command nbdfuse
[ -c /dev/fuse ] || skip 'no FUSE'

# A loop device on nbdkit, which fails while a file exists.
mkdir "$dir/fuse"
nbdfuse -P "$dir/fuse.pid" "$dir/fuse/disk" --command nbdkit -s \
  --exit-with-parent --log=null --filter=error memory 16M \
  error-pwrite=ENOSPC error-pwrite-rate=1 error-pwrite-file="$dir/no-writes" \
  error-pread-rate=1 error-pread-file="$dir/no-reads" &
tracked+=($!)
wait_for 10 "[ -s '$dir/fuse.pid' ]" || fail 'nbdfuse has not started'
disk=$(< "$dir/fuse.pid")
before_kills "kill -CONT $disk"
at_exit "umount -l '$dir/fuse'"
device=$(losetup --find --show --direct-io=on "$dir/fuse/disk") ||
  skip 'no loop device'
at_exit "losetup -d $device"

start_a ()
{
  start_node a file="$device" meta="$dir/a.meta" dead=1000 flush-every=3600
  ! grep 'cache=none has no effect' "$dir/a.log" || skip 'no direct I/O here'
}

# survive FAULT REPAIR: FAULT is Python, which may change the expected data.
survive ()
{
  wait_insync 60
  [ "$(node_state a)" = primary ] || "$DUETCTL" -s "$dir/b.ctl" switchover
  wait_state a primary
  nbdsh "$proxy_uri" "
data, at = os.urandom(8192), 5 << 20
h.pwrite(data, at)
h.flush()
os.posix_fadvise(os.open('$device', os.O_RDONLY), 0, 0, os.POSIX_FADV_DONTNEED)
$1
assert h.pread(len(data), at) == data
h.flush()"
  wait_state b solo
  eval "$2"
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
open('$dir/no-writes', 'w').close()
data = os.urandom(len(data))
h.pwrite(data, at)
assert os.system('sync $device') != 0" "rm '$dir/no-writes'"
survive "open('$dir/no-reads', 'w').close()" "rm '$dir/no-reads'"
survive "$(python_stop "$disk")" "kill -CONT $disk"
wait_insync 60
cmp "$device" "$dir/b.img"
stop_node a
