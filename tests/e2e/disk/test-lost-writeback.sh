#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The primary's thin pool is full, so the writeback of acknowledged data fails.
# Before any flush, the client copies the data and skips holes, as QEMU does.
# The copy is right, because the backup takes over.
LOCAL=yes DURABILITY=flush
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command mkfs.ext4 mkfs.xfs
mount_disk pool 400M
mkdir "$dir/fs"
at_exit 'umount -l "$dir/fs" 2> /dev/null'

# copy_after_failure MKFS CACHE
copy_after_failure ()
{
  echo "$1, cache=$2"
  mount -o remount,size=400M "$dir/pool"
  truncate -s 300M "$dir/pool/image"
  "$1" -q "$dir/pool/image"
  mount -o loop "$dir/pool/image" "$dir/fs" 2> /dev/null ||
    skip 'cannot mount a loop device'
  start_node a file="$dir/fs/img" cache="$2"
  start_node b
  wait_insync
  choose_primary a
  start_proxy
  nbdsh "$proxy_uri" "
import ctypes, subprocess
MIB = 1 << 20
h.pwrite(b'o' * (2 * MIB), 0) # sets the region's dirty bit while there is room
h.flush()
subprocess.run(['sync', '-f', '$dir/fs'], check=True)
used_kib = os.stat('$dir/pool/image').st_blocks // 2
subprocess.run(['mount', '-o', f'remount,size={used_kib + 256}k', '$dir/pool'],
               check=True)
h.pwrite(b'n' * (2 * MIB), 2 * MIB)

# The kernel writes the data back, and then needs the memory.
fd = os.open('$dir/fs/img', os.O_RDONLY)
whole, write_and_wait = ctypes.c_int64(0), 7
ctypes.CDLL(None).sync_file_range(fd, whole, whole, write_and_wait)
os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)

copier = nbd.NBD()
copier.add_meta_context(nbd.CONTEXT_BASE_ALLOCATION)
copier.connect_uri(sys.argv[1])
at = 4 * MIB - 4096
found = []
copier.block_status(4096, at, lambda _, __, runs, ___: found.extend(runs))
assert not found[1] & nbd.STATE_ZERO, 'acknowledged data is reported as a hole'
assert copier.pread(2 * MIB, 2 * MIB) == b'n' * (2 * MIB), 'old data was read'
h.flush()"
  [ "$(node_state b)" = solo ] || fail "b is $(node_state b)"

  kill_nbdkit proxy
  kill_node a
  kill_node b
  unmount_image "$dir/pool/image" "$dir/fs"
  rm -r "$dir/pool/image" "$dir"/b.img*
}

for mkfs in mkfs.xfs mkfs.ext4; do
  for cache in none default; do
    copy_after_failure "$mkfs" "$cache"
  done
done
