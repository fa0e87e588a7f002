#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node's disk hangs in a flush, while its process runs and its page cache
# accepts writes.  The other node serves alone, with etcd and without.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

create_disk a
create_disk b
etcd_args=("${node_args[@]}")
client_args=(arbiter=client beat=50 dead=$((300 * patience)))

start_with_disk ()
{
  local node_args=("${node_args[@]}" file="$dir/$1.disk/img")
  restart_node "$1"
}

# flush_while_hung NODE: like a guest, the client writes on during its flush.
flush_while_hung ()
{
  nbdsh "$uri" "
import os, pathlib, time
data = os.urandom(4096)
buffer = nbd.Buffer.from_bytearray(bytearray(data))
h.pwrite(data, 0)
pathlib.Path('$dir/$1.fuse/control').write_text('hang f')
end = time.monotonic() + $((30 * patience))
h.aio_pwrite(buffer, 4096)
h.aio_flush()
while h.aio_in_flight() > 0:
    if time.monotonic() > end:
        raise SystemExit('the requests hang')
    if h.poll(100) == 0:
        h.aio_pwrite(buffer, 8192)
h.flush()
assert h.pread(8192, 0) == data * 2" || fail "the disk of $1 stops the volume"
}

# attach_while_hung NODE: the first operation that hangs records a new holder.
attach_while_hung ()
{
  hang_disk "$1" f
  timeout $((30 * patience)) qemu-io -f raw -c 'write 0 4k' "$uri" \
    > /dev/null || fail "the disk of $1 keeps a new client out"
}

snapshot_while_hung ()
{
  hang_disk "$1" f
  ! "$DUETCTL" -s "$dir/$first.ctl" snapshot create s 2> /dev/null ||
    fail 'the snapshot has not waited for the backup'
  attach_while_hung "$1"
}

# A solo node's clients wait during each handshake, so none may begin.
refusal_while_hung ()
{
  flush_while_hung "$1"
  wait_for 20 "node_status $first .reason | grep -q 'closes the connection'" ||
    fail "$1 accepts connections that it cannot use"
}

# hang first|second STEP: the disk of the primary or the backup hangs in STEP.
hang ()
{
  wait_primary
  local victim=${!1}
  echo "${node_args[*]}: $*"
  "$2_while_hung" "$victim"
  wait_state "$(peer_of "$victim")" solo
  repair_disk "$victim"
  wait_insync 60
  same_images "$dir"/[ab].disk/img || fail 'the data files differ'
}

# new_volume proxy|direct PARAMETER...: sets "uri" for this kind of client.
new_volume ()
{
  local name
  for name in proxy a b; do
    [ -z "${pid[$name]:-}" ] || stop_node "$name"
  done
  rm -rf "$dir"/[ab].disk/img*
  node_args=(insecure=yes "${@:2}")
  start_with_disk a
  start_with_disk b
  wait_insync
  uri="nbd+unix:///?socket=$dir/a.local"
  if [ "$1" = proxy ]; then
    at c1 start_proxy
    uri=$proxy_uri
  fi
  nbdsh "$uri" 'h.pwrite(b"x", 0); h.flush()'
}

make_network 1
start_etcd
new_volume proxy clients=one durability=flush "${client_args[@]}"
hang second snapshot
hang second attach
hang second flush
hang first flush
new_volume proxy clients=one durability=flush "${etcd_args[@]}"
hang second flush
hang first flush
new_volume proxy clients=one durability=write "${etcd_args[@]}"
hang second refusal
hang first flush
LOCAL=yes # this client needs the local socket
new_volume direct durability=flush "${client_args[@]}"
hang second flush
