#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# Both nodes crash, and one node's data file is put back from a copy that lacks
# only writes to the working set.  The peer's copy wins, however the file was
# put back.  After the crash alone, no node reports a change.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

said='while this node was stopped'
value=0

notices ()
{
  cat "$dir/a.log" "$dir/b.log" | grep -c "$said" || true
}

counter_of ()
{
  od -An -tu4 -j $((16384 + 4084)) -N 4 "$dir/$1.img.duet"
}

# commit BLOCKS: writes and flushes a new value, and waits until both nodes have
# counted that.  A save that was in progress may not cover the flush, so another
# block is committed until each node has saved its counter twice.
commit ()
{
  local name before
  value=$((value + 1))
  nbdsh "$proxy_uri" "h.pwrite (bytes ([$value]) * 4096 * $1, 8 << 20)
h.flush ()"
  for name in a b a b; do
    before=$(counter_of $name)
    nbdsh "$proxy_uri" 'h.pwrite (b"x", 9 << 20); h.flush ()'
    wait_for 20 '[ "$(counter_of $name)" != "$before" ]' ||
      fail "$name does not save its write counter"
  done
}

# round ROLE BLOCKS NOTICES COMMAND: COMMAND puts $old back as $image.
round ()
{
  local name image old=$dir/old before
  name=$(primary)
  [ "$1" = primary ] || name=$(peer_of "$name")
  image=$dir/$name.img
  before=$(notices)
  cp -a "$image" "$old"
  cp -a "$image.duet" "$old.duet"
  commit "$2"
  kill_nodes
  stop_nbdkit proxy
  eval "$4"
  start_nodes
  wait_insync
  start_proxy
  nbdsh "$proxy_uri" \
    "assert h.pread (4096 * $2, 8 << 20) == bytes ([$value]) * 4096 * $2" ||
    fail "$1, $4: the old data has won"
  identical
  [ "$(notices)" = $((before + $3)) ] || fail "$1, $4: $(notices) notices"
}

start_nodes
choose_primary a
start_proxy
round primary 1 0 true
round primary 1 1 'cp -a "$old" "$image"'
round primary 1 1 'mv "$old" "$image"'
round primary 4 1 'dd if="$old" of="$image" bs=1M conv=notrunc status=none'
# Too few samples differ, so only the checksums show which copy is right.
round primary 1 0 'dd if="$old" of="$image" bs=1M conv=notrunc status=none'
round backup 1 1 'cp -a "$old" "$image"'
# With its old metadata, the node is found out by the write counters.
round primary 1 0 'cp -a "$old" "$image"; cp -a "$old.duet" "$image.duet"'
