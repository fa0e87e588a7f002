#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# Files are deleted or replaced under running nodes.  Each node reports that,
# and saves its open files without a command, also while a client writes, as the
# last current copy, and when it is stopped before it has noticed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/snapshot-functions.sh

# comes_back NAME COMMAND...: COMMAND takes files away, and NAME saves them.
comes_back ()
{
  local name=$1 before
  before=$(grep -c 'and is back' "$dir/$name.log" || true)
  "${@:2}"
  wait_for 30 '[ "$(grep -c "and is back" "$dir/$name.log")" -gt "$before" ]' ||
    fail "$name has not saved its files: $(node_status "$name" .warnings)"
  node_status "$name" '.problems[].kind' | grep -q 'files deleted' ||
    fail "$name does not report it: $(node_status "$name" .problems)"
}

# Would the proxy read stale data from a deleted file?
has_deleted_file ()
{
  [ -n "$(find "/proc/${pid[$1]}/fd" -lname '*img* (deleted)')" ]
}

start_nodes
choose_primary a
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" o 0 4
snapshot a create first
fill "$proxy_uri" n 0 2

# An idle backup.  After a crash, it has its data and its snapshot.
comes_back b rm -r "$dir"/b.img*
kill_node b
start_node b
wait_insync
identical
snapshot_contains b first 0 oooo

# The primary's data is replaced by an older copy, while a proxy reads the file.
cp -a "$dir/a.img" "$dir/old"
nbdsh "$proxy_uri" "
import time
def is_back ():
    return 'and is back' in open ('$dir/a.log').read ()
value = later = 0
while later < 20:
    value = value % 250 + 1
    h.pwrite (bytes ([value]) * 4096, 3 << 20)
    for _ in range (3):
        assert h.pread (4096, 3 << 20) == bytes ([value]) * 4096
    open ('$dir/reads', 'w').close ()
    later += is_back ()
    time.sleep (0.01)" &
reader=$!
tracked+=("$reader")
wait_for 20 '[ -e "$dir/reads" ]' || fail 'the client does not read'
cp -a "$dir/old" "$dir/new"
comes_back a mv "$dir/new" "$dir/a.img"
wait "$reader" || fail 'the client has read old data, or got an error'
cmp "$dir/old" "$dir"/a.img.replaced-* || fail 'the other file was not kept'
wait_for 20 '! has_deleted_file proxy && ! has_deleted_file a' ||
  fail 'the deleted file is still open'
wait_insync
identical

# The last current copy, while a client writes and the snapshot grows.
stop_node b
nbdsh "$proxy_uri" 'h.zero (4 << 20, 0)'
start_paced_writer
wait_written 20
comes_back a rm -r "$dir"/a.img*
wait_written 20
stop_writer
kill_node a
verify "$dir/a.img"

# The node is stopped right after the deletion.
start_node a
wait_state a solo
rm -r "$dir"/a.img*
stop_node a
start_nodes
wait_insync
verify_both
snapshot_contains a first 0 oooo....
! grep 'while this node was stopped' "$dir/a.log" "$dir/b.log" ||
  fail 'a node does not trust the files that it has saved'
