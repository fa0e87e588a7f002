#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# attach skips devices that are connected or open, and has the kernel create a
# device if none is free.  tool-attach simulates the kernel.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/attach-functions.sh

# occupy FIRST LAST: other programs have connected these devices.
occupy ()
{
  local i
  for i in $(seq "$1" "$2"); do
    mkdir -p "$devices/nbd$i/queue"
    echo 1 | tee "$devices/nbd$i"/{pid,size} > "$devices/nbd$i/queue/io_timeout"
  done
}

start_node a peer=none
start_proxy state="$dir/proxy.state"

touch "$devices/nbd1/open"
occupy 2 15
start_attachment
await 'disk: /dev/nbd16 is attached'
[ "$(cat "$devices/nbd16/queue/io_timeout")" = 1000 ] || fail 'wrong io_timeout'
[ "$(cat "$devices/nbd2/queue/io_timeout")" = 1 ] ||
  fail "the timeout of another program's device was changed"
ask_kernel 'write 1 a' 'read 1'
await 'read 1 a'
kill_attachment

# The kernel creates no more devices.
rm "$devices/nbd16/backend"
occupy 16 19
start_attachment
await '.*the kernel does not create /dev/nbd20.*'
! wait "$attachment" || fail 'the exit status reports success'
