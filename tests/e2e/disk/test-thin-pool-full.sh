#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each node's file system is on a thin device, and both pools get full at the
# same write.  After the pools are enlarged and the file systems mounted again,
# the pair returns without a command, with all flushed data and its snapshot.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command mkfs.ext4 mkfs.xfs
for name in a b; do
  mount_disk "$name.pool" 400M
  mkdir "$dir/$name"
done
at_exit 'umount -l "$dir/a" "$dir/b" 2> /dev/null'

# start_on_thin_disk NAME DURABILITY
start_on_thin_disk ()
{
  mount -o loop "$dir/$1.pool/image" "$dir/$1" 2> /dev/null ||
    skip 'cannot mount a loop device'
  start_node "$1" file="$dir/$1/img" durability="$2" when-full=keep-snapshots
}

# remove_node NAME: its page cache is lost, too.
remove_node ()
{
  kill_node "$1"
  unmount_image "$dir/$1.pool/image" "$dir/$1"
}

# fill_both_pools MKFS DURABILITY FIRST-MIB: the last write is 8 MiB from there.
fill_both_pools ()
{
  local name used_kib writer
  for name in a b; do
    truncate -s 300M "$dir/$name.pool/image"
    "$1" -q "$dir/$name.pool/image"
    start_on_thin_disk "$name" "$2"
  done
  start_proxy state="$dir/proxy.state"
  wait_insync
  fill "$proxy_uri" x 0 8
  wait_primary
  snapshot "$first" create good
  fill "$proxy_uri" y 0 1
  nbdsh "$proxy_uri" 'h.flush()'
  wait_two_copies
  for name in a b; do
    sync -f "$dir/$name"
    used_kib=$(du -k "$dir/$name.pool/image" | cut -f 1)
    mount -o remount,size=$((used_kib + 1024))k "$dir/$name.pool"
  done

  nbdsh "$proxy_uri" "h.pwrite(b'z' * (8 << 20), $3 << 20); h.flush()" &
  writer=$!
  tracked+=("$writer")
  wait_for 60 "! is_alive $writer ||
    [ \"\$(node_state a) \$(node_state b)\" = 'failed failed' ]" ||
    fail "a is $(node_state a), and b is $(node_state b)"
  if ! is_alive "$writer" && wait "$writer"; then
    fail 'the write fits into a full pool'
  fi
  kill_nbdkit proxy

  for name in a b; do
    remove_node "$name"
    mount -o remount,size=400M "$dir/$name.pool"
  done
  start_on_thin_disk a "$2"
  start_on_thin_disk b "$2"
  start_proxy state="$dir/proxy.state"
  wait_insync 60
  contains "$proxy_uri" 0 yxxx
  for name in a b; do
    snapshot_contains "$name" good 0 xxxxxxxx........
  done
  fill "$proxy_uri" z "$3" 8
  wait_insync
  cmp "$dir/a/img" "$dir/b/img"

  kill_nbdkit proxy
  remove_node a
  remove_node b
  rm "$dir"/[ab].pool/image "$dir/proxy.state"
}

# From 8 MiB on, the data file needs room.  From 4 MiB on, the snapshot does.
fill_both_pools mkfs.ext4 flush 8
fill_both_pools mkfs.xfs write 4
if [ "$(short_or_long no yes)" = yes ]; then
  for mkfs in mkfs.ext4 mkfs.xfs; do
    for durability in flush write; do
      fill_both_pools "$mkfs" "$durability" 4
      fill_both_pools "$mkfs" "$durability" 8
    done
  done
fi
