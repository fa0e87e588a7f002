#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Concurrent requests to clean regions share the syncs of the region map on both
# nodes.  Otherwise a slow disk needs minutes for the discard of mkfs.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

SIZE=1T
add_preload slow-sync SLOW_SYNC_FILE="$dir/delay" SLOW_SYNC_COUNT="$dir/syncs"
start_nodes --threads=256
choose_primary a
echo 200 > "$dir/delay"

# expect_shared CALL: sends 256 requests at once, one for each 4 GiB.
expect_shared ()
{
  : > "$dir/syncs"
  nbdsh "$(node_uri a)" "
data = nbd.Buffer.from_bytearray(bytearray(b'x' * 4096))
cookies = [$1 for offset in range(0, 1 << 40, 1 << 32)]
while h.aio_in_flight() > 0: h.poll(-1)
assert all(h.aio_command_completed(cookie) for cookie in cookies)"
  local syncs
  syncs=$(stat -c %s "$dir/syncs")
  if [ "$syncs" = 0 ] || [ "$syncs" -gt 128 ]; then
    fail "$1: both nodes together have synced $syncs times"
  fi
}
expect_shared 'h.aio_pwrite(data, offset)'
expect_shared 'h.aio_trim((1 << 32) - 4096, offset + 4096)'

# The backup has all writes, and no discard has removed one.
rm "$dir/delay"
/usr/bin/python3 - "$dir/b.img" <<'EOF'
import os, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
for offset in range(0, 1 << 40, 1 << 32):
    assert os.pread(fd, 8192, offset) == b'x' * 4096 + bytes(4096), offset
EOF
