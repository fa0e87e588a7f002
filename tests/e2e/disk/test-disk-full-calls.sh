#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Some file systems report a full disk at an fdatasync (NFS), or at a write of
# the metadata (ZFS).  The volume then returns to two copies without a command,
# too.  A solo node whose metadata finds no room still serves reads.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

# On a, the calls on the metadata file fail; on b, those on the data file.
with_preload eio EIO_FILE="$dir/a.img.duet" start_node a
start_fragile_node b
wait_insync
choose_primary a
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 4096, 1 << 20)'

break_disk b fdatasync full
nbdsh "$proxy_uri" 'h.pwrite(b"y" * 4096, 1 << 20)'
wait_state b failed
wait_state a solo

echo pwrite full > "$dir/a.img.duet.eio"
nbdsh "$proxy_uri" '
import errno
try:
    h.pwrite(b"z" * 4096, 40 << 20)
    sys.exit("a write has no dirty bit")
except nbd.Error as e:
    assert e.errnum == errno.ENOSPC, e
assert h.pread(4096, 40 << 20) == bytes(4096)
assert h.pread(4096, 1 << 20) == b"y" * 4096'
[[ $(node_status a .reason) == 'no space is left for the metadata'* ]] ||
  fail "$(node_status a .reason)"
rm "$dir/a.img.duet.eio"
mend_disk b
wait_insync 60
identical

# A primary whose metadata finds no room lets the backup take over.
echo pwrite full > "$dir/a.img.duet.eio"
nbdsh "$proxy_uri" 'h.pwrite(b"z" * 4096, 50 << 20)'
wait_state a failed
wait_state b solo
rm "$dir/a.img.duet.eio"
wait_insync 60
identical
