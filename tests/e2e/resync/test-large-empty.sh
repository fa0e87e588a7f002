#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# In an almost empty volume of 2 TiB, one node is replaced by an empty node.
# The resync neither reads nor compares ranges that are holes on both nodes.
SIZE=2T
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

truncate -s 2T "$dir/probe" 2> /dev/null ||
  skip 'cannot create a file of 2 TiB here'
rm "$dir/probe"
start_nodes
start_proxy
write_somewhere ()
{
  nbdsh "$proxy_uri" "
size = h.get_size ()
for offset in (0, size // 3, size - 8192):
    h.pwrite (b'$1' * 8192, offset)
"
}
write_somewhere o
wait_primary
kill_node "$second"
rm "$dir/$second.img" "$dir/$second.img.duet"
write_somewhere n
start_node "$second"
wait_insync 30
[ "$(disk_kib "$second")" -lt 4096 ] || fail 'the holes were filled'
kill_node "$first"
nbdsh "$proxy_uri" "
size = h.get_size ()
for offset in (0, size // 3, size - 8192):
    assert h.pread (8192, offset) == b'n' * 8192
"
