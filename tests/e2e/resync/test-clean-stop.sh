#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After a clean stop or a pause, a node gets only the blocks that it has missed,
# although all regions were just written.  After a crash, they are compared.
SIZE=64M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# away SOURCE LEAVE RETURN [MEANWHILE]: the other node misses two blocks, one on
# each side of MEANWHILE.  Sets $mib to what SOURCE reads for its resync.
away ()
{
  local before
  nbdsh "$proxy_uri" "
for i in range(64):
    h.pwrite(os.urandom(1 << 20), i << 20)"
  $2
  nbdsh "$proxy_uri" "h.pwrite(os.urandom(4096), 0)"
  eval "${4:-}"
  nbdsh "$proxy_uri" "h.pwrite(os.urandom(4096), 9 << 20)"
  before=$(bytes_read "$1")
  $3
  wait_insync
  mib=$((($(bytes_read "$1") - before) >> 20))
  echo "durability=$DURABILITY, $2: $1 has read $mib MiB"
  same_images "$dir/a.img" "$dir/b.img"
}

for DURABILITY in flush write; do
  start_nodes
  choose_primary a
  start_proxy
  away a 'stop_node b' 'start_node b'
  [ $mib -eq 0 ] || fail 'the stop of the backup has cost a comparison'
  away a 'ctl a pause' 'ctl a resume'
  [ $mib -eq 0 ] || fail 'the pause has cost a comparison'
  away b 'stop_node a' 'start_node a'
  [ $mib -eq 0 ] || fail 'the stop of the primary has cost a comparison'
  away a 'kill_node b' 'start_node b'
  [ $mib -ge 64 ] || fail 'nothing was compared after a crash of the primary'
  away a 'stop_node b' 'start_node b' 'stop_node a; start_node a'
  [ $mib -eq 0 ] || fail 'the restart of the source has cost a comparison'
  away a 'stop_node b' 'start_node b' 'kill_node a; start_node a'
  [ $mib -ge 64 ] || fail 'nothing was compared after a crash of the source'
  away a 'stop_node b' 'start_node b' "stop_node a; chmod g+r $dir/a.img
    start_node a"
  [ $mib -ge 64 ] || fail 'the source has trusted a data file that was touched'
  stop_nbdkit proxy
  kill_nodes
  rm -r "$dir"/[ab].img*
done
