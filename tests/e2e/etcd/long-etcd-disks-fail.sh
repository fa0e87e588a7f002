#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With a witness, an fdatasync fails on both nodes at the same write.  After a
# restart, the pair returns without a command.  If both copies are damaged,
# duetctl promote --force brings the pair back.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh
. tests/e2e/lib/writer-functions.sh

DURABILITY='write' # its clients have no proxy and do not flush

start_both ()
{
  local name
  for name in a b; do
    with_preload eio EIO_FILE="$dir/$name.img" \
      start_host_node "$name" insecure=yes
  done
}

# on_primary PYTHON: runs it as a client.  If neither node is primary yet, the
# client selects a.
on_primary ()
{
  local name
  name=$(primary) || name=a
  within "$name" /usr/bin/python3 -m nbd -u "$(node_uri "$name")" -c "$1"
}

kill_failed_nodes ()
{
  local name
  for name in a b; do
    wait_for 30 "$DUETCTL dump-meta '$dir/$name.img.duet' --json |
      jq -e '.record.data == \"failed\"'" || fail "$name has not failed"
  done
  kill_nodes
}

has_returned ()
{
  wait_insync 60
  on_primary 'assert h.pread(4096, 0) == b"1" * 4096'
  identical
}

make_network 1
start_etcd
start_both
wait_insync
wait_for 30 "on_primary 'h.pwrite(b\"1\" * 4096, 0)'" ||
  fail 'no node serves'

break_disk b fdatasync
break_disk a fdatasync
! on_primary 'h.pwrite(b"2" * 4096, 4096)' 2> /dev/null ||
  fail 'the write succeeds'
kill_failed_nodes
mend_disk a
mend_disk b
start_both
has_returned

# Both files lose their end while the nodes are suspended.
kill_nbdkit a STOP
kill_nbdkit b STOP
truncate -s 8M "$dir/a.img" "$dir/b.img"
kill_nbdkit a CONT
kill_nbdkit b CONT
kill_failed_nodes
truncate -s "$SIZE" "$dir/a.img" "$dir/b.img"
start_both
wait_for 30 "node_status a .reason | grep -q 'no copy is known to be whole'" ||
  fail "$(node_status a .reason)"
ctl a promote --force || ctl b promote --force || fail "$(cat "$dir/says")"
wait_insync 60
identical
[ "$(head -c 4 "$dir/b.img")" = 1111 ] || fail 'the first write is lost'
