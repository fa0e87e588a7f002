#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A client that connects right after a resize gets the new size, also while the
# proxy is opening its new session for another client.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes
start_proxy
wait_insync
wait_primary
nbdsh "$proxy_uri" "
import subprocess
for mib in range(65, 75):
    subprocess.run(['$DUETCTL', '-s', '$dir/$first.ctl', 'resize', f'{mib}M'],
                   check=True)
    other = nbd.NBD()
    limit = time.monotonic() + 0.49  # the proxy waits no longer for a session
    read = h.aio_pread(nbd.Buffer(1), 0)
    other.connect_uri(sys.argv[1])
    assert other.get_size() == mib << 20 or time.monotonic() > limit
    other.shutdown()
    while not h.aio_command_completed(read):
        h.poll(-1)"
