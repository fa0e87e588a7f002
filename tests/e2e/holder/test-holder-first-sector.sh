#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With clients=one, a program that has read only the first sector can still use
# the volume after another host has written.  QEMU reads like this while it
# waits for an incoming migration.  A program that has read other sectors is
# refused.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes clients=one
for host in waits reads writes; do
  start_proxy_to "$host" "$(proxied_uri a)" "$(proxied_uri b)" -- \
    state="$dir/$host.state"
done
nbdsh "$(proxy_uri_of waits)" "
h.pread (512, 0)
other = nbd.NBD ()
other.connect_uri ('$(proxy_uri_of reads)')
other.pread (512, 8192)
holder = nbd.NBD ()
holder.connect_uri ('$(proxy_uri_of writes)')
holder.pwrite (b'new' * 512, 8192)
holder.shutdown ()
try:
    other.pread (512, 8192)
    sys.exit ('outdated data may be in use')
except nbd.Error:
    pass
assert h.pread (1536, 8192) == b'new' * 512
h.pwrite (b'more' * 128, 8192)"
