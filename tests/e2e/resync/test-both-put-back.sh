#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If the data files of both nodes are put back, both are kept until the operator
# chooses one.  Files that were only copied or touched need no command.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# commit BYTE: also changes the first block, as a mounted file system does.
commit ()
{
  nbdsh "$(node_uri a)" "h.pwrite (b'$1' * (1 << 20), 0); h.flush ()"
}

stop_nodes ()
{
  stop_node b
  stop_node a
}

start_nodes
choose_primary a
commit 1
cp "$dir/a.img" "$dir/a.old"
commit 2
cp "$dir/b.img" "$dir/b.old"
commit 3

echo 'both files are copied, and get a new mtime'
stop_nodes
for name in a b; do
  cp "$dir/$name.img" "$dir/new"
  mv "$dir/new" "$dir/$name.img"
done
start_nodes moved=yes
grep -q 'may have changed' "$dir/a.log" || fail "$(cat "$dir/a.log")"
identical

echo 'both files are put back, and the primary has the older one'
stop_nodes
for name in a b; do
  cp "$dir/$name.old" "$dir/$name.img"
  start_node $name moved=yes
done
for name in a b; do
  wait_state $name diverged
  node_status $name .reason | grep -q 'both copies was put back.*discard' ||
    fail "$(node_status $name)"
done
stop_nodes
start_node a
start_node b
wait_state a diverged
for name in a b; do
  cmp "$dir/$name.old" "$dir/$name.img" || fail "$name was overwritten"
done
ctl a discard --yes || fail "$(cat "$dir/says")"
wait_insync
identical
cmp "$dir/b.old" "$dir/a.img" || fail 'the discarded copy has won'
nbdsh "$(node_uri "$(primary)")" 'assert h.pread (1, 0) == b"2"'
