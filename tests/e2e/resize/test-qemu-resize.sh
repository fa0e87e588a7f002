#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The QMP commands in docs/clients.md enlarge the disk of a running virtual
# machine, after the volume has grown.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
require_command qemu-system-x86_64 socat

# qmp COMMAND...: sends each JSON COMMAND.  The replies are in $dir/qmp.out.
# Returns false if any reply is an error.
qmp ()
{
  printf '%s\n' '{"execute": "qmp_capabilities"}' "$@" |
    socat -t 20 - "UNIX-CONNECT:$dir/qmp.sock" > "$dir/qmp.out"
  ! grep '"error"' "$dir/qmp.out"
}

disk_size ()
{
  qmp '{"execute": "query-named-block-nodes", "arguments": {"flat": true}}'
  sed -n '$p' "$dir/qmp.out" |
    jq '.return[] | select (."node-name" == "disk") | .image."virtual-size"'
}

start_nodes
start_proxy state="$dir/proxy.state"
# The guest has nothing to boot, and stays paused (-S).
qemu-system-x86_64 -accel tcg -m 64 -nodefaults -display none -S \
  -qmp "unix:$dir/qmp.sock,server=on,wait=off" \
  -blockdev "driver=nbd,node-name=disk-nbd,discard=unmap,reconnect-delay=60,\
server.type=unix,server.path=$dir/proxy.sock" \
  -blockdev driver=raw,node-name=disk,file=disk-nbd,discard=unmap \
  -device virtio-blk-pci,drive=disk > "$dir/qemu.log" 2>&1 &
tracked+=($!)
wait_for 20 '[ -S "$dir/qmp.sock" ]' || fail "$(cat "$dir/qemu.log")"
[ "$(disk_size)" = $((64 << 20)) ] || fail "the disk has $(disk_size) bytes"
wait_insync
wait_primary
ctl "$first" resize 96M || fail "$(cat "$dir/says")"

# Run the document's commands, with this test's socket and size.
sed -n '/^### Enlarge/,/^##/s/^    {/{/p' docs/clients.md |
  sed "s|/run/duetproxy/disk.sock|$dir/proxy.sock|
       s|549755813888|$((96 << 20))|" \
  > "$dir/commands"
[ "$(wc -l < "$dir/commands")" = 4 ] || fail "$(cat "$dir/commands")"
mapfile -t commands < "$dir/commands"
qmp "${commands[@]}" || fail "$(cat "$dir/qmp.out")"
[ "$(disk_size)" = $((96 << 20)) ] || fail "the disk has $(disk_size) bytes"
grep -q BLOCK_IO_ERROR "$dir/qmp.out" && fail 'QEMU reported an I/O error'
exit 0
