#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One node's disk fails and is repaired.  The other machine is restored from a
# backup of the same generation.  The restored copy counts as current, but must
# not overwrite the newer, failed one.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

# counter FILE OFFSET: prints a write counter; see docs/dev/disk-format.md.
counter ()
{
  od -A n -t u4 -j $((16384 + $2)) -N 4 "$dir/$1"
}

mkdir "$dir/old"
for DURABILITY in write flush; do
  start_fragile_node a
  start_node b
  wait_insync
  choose_primary a
  cp --sparse=always "$dir"/b.img{,.duet} "$dir/old"
  nbdsh "$(node_uri a)" 'h.pwrite (b"n" * 4096, 0); h.flush ()'
  wait_for 20 '(($(counter a.img.duet 4088) > $(counter old/b.img.duet 4084)))'

  break_disk a fdatasync
  # This client loses its node.
  nbdsh "$(node_uri a)" 'h.pwrite (b"x", 8192); h.flush ()' || true
  wait_state a failed
  wait_state b solo
  kill_node b
  stop_node a
  cp --sparse=always "$dir"/old/* "$dir"
  mend_disk a

  start_nodes
  identical
  [ "$(head -c 4 "$dir/a.img")" = nnnn ] || fail 'a flushed write is lost'
  stop_node a
  stop_node b
  rm -r "$dir"/[ab].img*
done
