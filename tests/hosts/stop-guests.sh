#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# stop-guests.sh: stops all guests of a test host at shutdown, and deactivates
# their disks, as "pvesh create /nodes/localhost/stopall" does.
shopt -s nullglob

stop_guest ()
{
  local vmid=$1 pid volid
  pid=$(cat "/run/qemu-server/$vmid.pid")
  volid=$(sed -n 's/^scsi0: //p' \
            "/etc/pve/nodes/$HOSTNAME/qemu-server/$vmid.conf")
  # From now on, the test accepts I/O errors of this guest.
  rm "/run/qemu-server/$vmid.runs"
  kill "$pid"
  # QEMU does not exit while a request waits for the disk.
  timeout 10 tail -s 0.1 --pid="$pid" -f /dev/null || kill -9 "$pid"
  tail -s 0.1 --pid="$pid" -f /dev/null
  echo "[\"deactivate_volumes\", false, [\"$volid\"]]" | pve-call
}

for file in /run/qemu-server/*.runs; do
  stop_guest "$(basename "$file" .runs)" &
done
wait
