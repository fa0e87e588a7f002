#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With the default of when-full=, a full disk destroys no snapshot.  If one disk
# is full, the other node continues.  If both are full, a write or a discard
# gets ENOSPC, and succeeds when there is room again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/writer-functions.sh

LOCAL=${LOCAL:+with-port} # the proxy reads snapshots

SIZE=16M WHEN_FULL=''

is_whole ()
{
  local name
  wait_two_copies
  for name in a b; do
    has_snapshots "$name" 'monday kept' 'tuesday kept'
    snapshot_contains "$name" monday 0 aaaaaaaa
    snapshot_contains "$name" tuesday 0 baaaaaaa
  done
  cmp "$dir/a/img" "$dir/b/img"
}

# has_no_room REQUEST
has_no_room ()
{
  nbdsh "$proxy_uri" "
import errno
try:
    h.$1
    sys.exit('the request has found room on full disks')
except nbd.Error as error:
    assert error.errnum == errno.ENOSPC, error"
}

for name in a b; do
  mount_disk "$name" 80M
  start_node "$name" file="$dir/$name/img"
done
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" a 0 8
wait_insync
snapshot a create monday
fill "$proxy_uri" b 0 1
snapshot a create tuesday

at=1
for role in second first; do
  wait_primary
  fill_disk "${!role}"
  fill "$proxy_uri" c $((at++)) 1
  wait_state "${!role}" failed
  empty_disk "${!role}"
  is_whole
done

fill_disk a
fill_disk b
has_no_room 'pwrite(b"d" * (1 << 20), 4 << 20)'
has_no_room 'pwrite(b"d" * (1 << 20), 12 << 20)'
has_no_room 'trim(4096, 6 << 20)'
contains "$proxy_uri" 0 bcca
contains "nbd+unix:///snapshot/tuesday?socket=$dir/proxy.sock" 0 baaaaaaa
empty_disk a
empty_disk b
fill "$proxy_uri" d 4 1
fill "$proxy_uri" d 12 1
is_whole
contains "$proxy_uri" 0 bccadaaa....d...
