#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After a failover, the disk has no room for a write that the proxy resends.
# The next flush must fail with EIO.  After ENOSPC, QEMU would pause the guest
# and repeat the flush, and the guest would never learn of the lost write.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh

start_fragile_node a durability=flush
start_fragile_node b durability=flush
wait_insync
start_proxy
nbdinfo --size "$proxy_uri"
wait_primary

/usr/bin/python3 - "$proxy_uri" "${pid[$first]}" "$dir/$second.img.eio" <<'EOF'
import nbd, os, pathlib, signal, sys
client = nbd.NBD()
client.connect_uri(sys.argv[1])
client.pwrite(b"x" * 4096, 0)
pathlib.Path(sys.argv[3]).write_text("pwrite full")
os.kill(int(sys.argv[2]), signal.SIGKILL)
try:
    client.flush()
    sys.exit("the flush reports no error")
except nbd.Error as error:
    assert error.errno == "EIO", error
EOF
wait_grep 'cannot be repeated: No space' "$dir/proxy.log" ||
  fail 'the log does not name the cause'
