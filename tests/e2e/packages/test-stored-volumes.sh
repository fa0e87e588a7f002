#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The volumes, snapshots, backups and proxy states of each release open whole.
# Node a has written alone, has a snapshot that b has missed, and was killed
# during the deletion of another one.  tests/stored has the files.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/stored-functions.sh

require_command qemu-img
SIZE=8M CLIENTS=one

# has_size NODE NAME MIB
has_size ()
{
  nbdsh "$(node_uri "$1")/snapshot/$2" "assert h.get_size() == $3 << 20"
}

check_snapshots ()
{
  local name
  wait_two_copies
  # 0.2 has no record of a deletion that the peer has missed.
  is_since 0.3 || snapshot a delete deleted
  for name in a b; do
    has_snapshots $name 'small kept' 'released released' 'large kept' \
      'missed kept'
    snapshot_contains $name small 0 aaaa....
    has_size $name small 8
    snapshot_contains $name large 0 abca....d...
    has_size $name large 12
    snapshot_contains $name missed 0 fffg....d...
    has_changes $name 'small released' 1+1
    has_changes $name 'released large' '2+1 8+4' # growth counts as a change
    ! is_since 0.3 || has_changes $name 'large missed' 0+4
  done
}

# A new backup continues the chain of the old ones.
check_backups ()
{
  (cd "$dir" &&
    ctl a backup missed missed.qcow2 --since=large --from="$(node_uri a)") ||
    fail "$(cat "$dir/says")"
  for name in small large missed; do
    qemu-img compare -q "$dir/$name.qcow2" "$(node_uri a)/snapshot/$name" ||
      fail "the backup $name differs"
  done
}

releases=$(releases_with volume)
[[ $releases = 0.1$'\n'* ]] || fail "the first release is missing: $releases"
for release in $releases; do
  echo "$release"
  rm -rf "$dir"/{a,b}.img* "$dir"/proxy.state* "$dir"/*.qcow2
  tar -x -C "$dir" -f "$stored/$release/volume.tar.xz"
  start_nodes
  start_proxy state="$dir/proxy.state"
  contains "$proxy_uri" 0 fffg.h..d...
  fill "$proxy_uri" i 0 6
  contains "$proxy_uri" 0 iiiiii..d...
  if is_since 0.2; then
    check_snapshots
    check_backups
  fi
  stop_nbdkit proxy
  stop_node a
  stop_node b
  identical
done
