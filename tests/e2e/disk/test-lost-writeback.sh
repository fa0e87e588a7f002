#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The primary's thin pool is full, so the writeback of acknowledged data fails.
# Before any flush, the client asks for that data.  The primary reports no hole
# and returns no old data, and the backup takes over.  The client has no proxy,
# because a proxy's own flush would reveal the failure first.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

LOCAL=yes DURABILITY=flush

require_command mkfs.ext4 mkfs.xfs
mount_disk pool 400M
mkdir "$dir/fs"
at_exit 'umount -l "$dir/fs" 2> /dev/null'

# ask_after_failure status|read CACHE MKFS...: "status" asks for block status
# before the read.
ask_after_failure ()
{
  echo "$1, cache=$2, $3"
  truncate -s 300M "$dir/pool/image"
  "${@:3}" -q "$dir/pool/image"
  mount -o loop "$dir/pool/image" "$dir/fs" 2> /dev/null ||
    skip 'cannot mount a loop device'
  start_node a file="$dir/fs/img" cache="$2" flush-every=60s
  start_node b flush-every=60s
  wait_insync
  choose_primary a
  nbdsh "$(node_uri a)" "
import ctypes, subprocess
h = nbd.NBD()
h.add_meta_context(nbd.CONTEXT_BASE_ALLOCATION)
h.connect_uri(sys.argv[1])
MIB = 1 << 20
h.pwrite(b'o' * (2 * MIB), 0) # sets the region's dirty bit while there is room
h.flush()
subprocess.run(['sync', '-f', '$dir/fs'], check=True)
used_kib = os.stat('$dir/pool/image').st_blocks // 2
subprocess.run(['mount', '-o', f'remount,size={used_kib + 256}k', '$dir/pool'],
               check=True)
h.pwrite(b'n' * (2 * MIB), 2 * MIB)

# The writeback fails, the data leaves the cache, and the pool gets room again.
fd = os.open('$dir/fs/img', os.O_RDONLY)
whole, write_and_wait = ctypes.c_int64(0), 7
ctypes.CDLL(None).sync_file_range(fd, whole, whole, write_and_wait)
os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
subprocess.run(['mount', '-o', 'remount,size=400M', '$dir/pool'], check=True)

at, found = 4 * MIB - 4096, []
try:
    if '$1' == 'status':
        h.block_status(4096, at, lambda _, __, runs, ___: found.extend(runs))
        assert not found[1] & nbd.STATE_ZERO, 'the data is reported as a hole'
    data = h.pread(4096, at)
except nbd.Error:
    sys.exit()
sys.exit(f'the read has returned {set(data)}, and no error')"
  wait_for 20 '[[ $(node_state b) = @(solo|primary) ]]' ||
    fail "b is $(node_state b)"
  start_proxy
  contains "$proxy_uri" 0 oonn

  kill_nbdkit proxy
  kill_node a
  kill_node b
  unmount_image "$dir/pool/image" "$dir/fs"
  rm -r "$dir/pool/image" "$dir"/b.img*
}

for cache in none default; do
  ask_after_failure status "$cache" mkfs.xfs
  # With these options, the journal of ext4 needs no new space in the pool.
  UNIX_IO_NOZEROOUT=1 ask_after_failure status "$cache" mkfs.ext4 -b 4096 \
    -E nodiscard,lazy_journal_init=0,lazy_itable_init=0
done
ask_after_failure read default mkfs.xfs
