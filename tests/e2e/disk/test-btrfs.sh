#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A solo node survives a full copy-on-write file system (btrfs).  It returns
# ENOSPC to its client and keeps serving.  It can still set the dirty bits for
# its peer.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_root
require_command mkfs.btrfs
truncate -s 256M "$dir/disk"
mkfs.btrfs -q "$dir/disk"
mkdir "$dir/full"
mount -o loop "$dir/disk" "$dir/full" 2> /dev/null || skip 'no btrfs here'
at_exit 'umount "$dir/full"'
start_node a file="$dir/full/img" size=1G region=256K
start_node b size=1G region=256K
wait_insync
choose_primary a
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 4096, 0)'
kill_node b
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 4096, 0)'
wait_state a solo

# Write to a new region each time, until 100 writes have failed with ENOSPC.
nbdsh "$proxy_uri" '
import errno
full = 0
for i in range (4000):
  try: h.pwrite (os.urandom (256 << 10), i * (256 << 10))
  except nbd.Error as e:
    assert e.errnum == errno.ENOSPC, e
    full += 1
    if full == 100: break
assert full == 100, full'
[ "$(node_state a)" = solo ] || fail "a: $(node_status a .reason)"
nbdsh "$proxy_uri" 'h.pread(4096, 0)'
