#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An attached volume loses no request when the proxy is killed, and can grow
# while it is in use.  tool-attach simulates the kernel.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/attach-functions.sh

start_nodes
start_proxy state="$dir/proxy.state"
start_attachment
await 'disk: /dev/nbd1 is attached'
[ "$(cat "$devices/nbd1/backend")" = duet/disk ] || fail 'wrong backend name'
[ "$(cat "$devices/nbd1/size")" = $((64 * 2048)) ] || fail 'wrong device size'
[ "$(cat "$devices/nbd1/queue/io_timeout")" = 1000 ] || fail 'wrong io_timeout'
ask_kernel 'write 1 a' 'read 1'
await 'write 1 a'
await 'read 1 a'

# Requests wait for the next proxy.
kill_nbdkit proxy
ask_kernel 'write 2 b'
start_proxy state="$dir/proxy.state"
await 'write 2 b'
await 'disk: /dev/nbd1 is connected again after .* s'

# The proxy is killed with a write in flight to the nodes.  Another client then
# writes to the same block.  After that, the nodes must not carry out the first
# write, unless the kernel resends it.
wait_insync
kill_node a STOP
kill_node b STOP
ask_kernel 'write 3 c'
at_nodes="sport = :${nbd_port[a]} or sport = :${nbd_port[b]}"
at_nodes+=" or src unix:$dir/?.local"
wait_for 20 '[ -n "$(ss -Htxn state established "$at_nodes" |
                     awk "\$2 >= 4096")" ]' ||
  fail 'the write is not in the receive queue of a node'
kill_nbdkit proxy
kill_node a CONT
kill_node b CONT
start_proxy state="$dir/proxy.state"
await 'disk: /dev/nbd1 is connected again after .* s' 2
nbdsh "$proxy_uri" 'h.pwrite(b"X" * 4096, 3 * 4096)'
wait_insync
ask_kernel 'read 3'
await 'read 3 X'
ask_kernel resend
await 'write 3 c'
ask_kernel 'read 3'
await 'read 3 c'

# The volume grows.  The idle device gets the new size, and its new last block
# can be used.
wait_primary
ctl "$first" resize 96M || fail "$(cat "$dir/says")"
await "disk: /dev/nbd1 has grown to $((96 << 20)) bytes"
[ "$(cat "$devices/nbd1/size")" = $((96 * 2048)) ] || fail 'wrong device size'
last=$((96 * 256 - 1))
ask_kernel "write $last d" "read $last"
await "read $last d"

# The attach process and the proxy are both killed.
kill_attachment
kill_nbdkit proxy
start_proxy state="$dir/proxy.state"
start_attachment
ask_kernel "read $last"
await "read $last d"
[ ! -e "$devices/nbd0/backend" ] || fail 'another device was taken'

ask_kernel detach
wait_for 20 '! is_alive "$attachment"' ||
  fail 'the attach process does not exit'
wait "$attachment" || fail "status $?: $(cat "$dir/attachment.log")"
await 'disk: /dev/nbd1 was detached'
stop_nbdkit proxy
wait_insync
stop_node a
stop_node b
identical
