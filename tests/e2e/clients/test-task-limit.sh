#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes and proxy reach a limit of tasks while they are idle.  Requests,
# snapshots, a switchover, a failover and a resync still work, and the status
# reports the limit.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
. tests/e2e/lib/limit-functions.sh
require_command curl nbdinfo
SIZE=16M
LOCAL=yes
export DUET_CONF_DIR=$dir

# The peer has a name, and a lookup needs a thread.  The C library starts it,
# and TSan crashes in such a thread.
peer_host=localhost
[ "$SAN" != thread ] || peer_host=127.0.0.1

# start NAME
start ()
{
  with_preload eio EIO_FILE="$dir/$1.img" \
    start_node "$1" durability=flush cache=none "$(http_of "$1")" \
    local-socket="$dir/$1.local" \
    peer="$peer_host:${link_port[$(peer_of "$1")]}"
}

start a
start b
wait_insync
start_proxy state="$dir/proxy.state"
use_volume 1
wait_primary
limit_tasks a b proxy

echo 'Requests'
use_volume 2
for node in a b; do
  [ "$(node_status $node '.problems[].kind')" = 'threads refused' ] ||
    fail "$node: $(node_status $node .problems)"
done
[ "$(http_status a volumes.json)" = 200 ] ||
  fail 'the page has no list of volumes'

# nbdkit needs threads for each connection to its port.
! nbdinfo --size "$(node_uri "$first")" 2> /dev/null ||
  fail 'the limit has no effect'

echo 'A write with FUA passes a long zero request'
echo fallocate > "$dir/$first.img.hang"
nbdsh "$proxy_uri" 'h.zero (1 << 20, 12 << 20)' &
zero=$!
tracked+=("$zero")
write_beside_hang "$dir/$first.img" \
  'h.pwrite (bytes (4096), 14 << 20, nbd.CMD_FLAG_FUA)'
wait "$zero"

echo 'Writes under a snapshot'
ctl "$first" snapshot create before || fail "$(cat "$dir/says")"
use_volume 3

echo 'A switchover'
wait_for 20 "ctl $first switchover" || fail "$(cat "$dir/says")"
wait_state "$second" primary
use_volume 4

echo 'A failover'
kill_node "$second"
use_volume 5
wait_state "$first" solo

echo 'A resync from a node at the limit'
start "$second"
wait_insync
identical

echo 'The proxy finds a snapshot'
stop_nbdkit proxy
start_proxy_to proxy "nbd://$peer_host:${nbd_port[$second]}"
limit_tasks proxy
timeout 60 qemu-io -r -f raw -c 'read -P 2 0 64k' \
  "nbd+unix:///snapshot/before?socket=$dir/proxy.sock" ||
  fail 'the snapshot cannot be read'
