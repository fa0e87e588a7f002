# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# attach-functions.sh: helpers for an attached volume, where tool-attach
# simulates the kernel.  Sourced after functions.sh.  $devices replaces
# /sys/block.  In it, nbd0 is in use and nbd1 is free.

devices=$dir/devices
mkdir -p "$devices"/{nbd0,nbd1}/queue "$devices/sda"
touch "$devices"/nbd{0,1}/{uevent,queue/io_timeout}
echo 0 | tee "$devices"/nbd{0,1}/size > "$devices/sda/size"
echo 1 > "$devices/nbd0/pid" # another process uses nbd0
mkfifo "$dir/requests"
exec 3<> "$dir/requests"

start_attachment ()
{
  # await must not find a line of the previous process.
  : > "$dir/attachment.log"
  "$BUILD/tests/tool-attach" disk "$dir/proxy.sock" "$devices" \
    < "$dir/requests" > "$dir/attachment.log" 2>&1 &
  attachment=$!
  tracked+=("$attachment")
}

kill_attachment ()
{
  kill -KILL "$attachment"
  wait "$attachment" 2> /dev/null || true
}

ask_kernel ()
{
  printf '%s\n' "$@" >&3
}

# await LINE [COUNT]: waits until attachment.log has LINE exactly COUNT times.
await ()
{
  wait_for 20 "[ \$(grep -cx '$1' '$dir/attachment.log') -eq ${2:-1} ]" ||
    fail "no '$1': $(cat "$dir/attachment.log")"
}
