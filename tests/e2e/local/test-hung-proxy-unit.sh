#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While a thread of the proxy hangs in the local disk, systemd can reload and
# restart the proxy, and starts it again after SIGKILL.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/local-functions.sh
. tests/e2e/lib/slow-disk-functions.sh
. tests/e2e/lib/hosts-functions.sh

unit=duetproxy@vm.service
create_disk data ext4 128M 4
start_hosts dead=600s
on_machine alpha mount -o X-mount.mkdir "${disk_device[data]}" /srv/data
mount_pool beta /srv/data 64
duetctl_at alpha pool add data /srv/data --peer-via=ssh ||
  fail "$(cat "$dir/says")"
duetctl_at alpha create vm 16M --peer-via=ssh --pool=data ||
  fail "$(cat "$dir/says")"
uri="nbd+unix:///?socket=$(root_of alpha)/run/duetproxy/vm.sock"

main_pid ()
{
  on_machine alpha systemctl show -P MainPID $unit
}

main_is ()
{
  on_machine alpha grep -qx "$1" "/proc/$(main_pid)/comm"
}

hang_proxy ()
{
  echo "$1"
  nbdsh "$uri" 'h.pwrite(b"x", 0)'
  wait_for 30 'duetctl_at alpha status vm --json &&
    jq -e ".state == \"primary\"" "$dir/says"'
  read_into_hang "$uri" data "$dir/data.disk/duet/vm.img"
  wait_for 10 'main_is duet-guard' || fail 'the guard is not the main process'
}

# This must not take as long as systemd's limit for a stop.
systemctl_in_time ()
{
  on_machine alpha timeout 60 systemctl "$@" $unit || fail "systemctl $*"
}

wait_for_new_proxy ()
{
  wait_for 15 "main_is duetproxy && on_machine alpha systemctl is-active $unit"
}

hang_proxy reload
systemctl_in_time reload
wait_for_new_proxy
repair_disk data
reader_ends 0

hang_proxy restart
systemctl_in_time restart
wait_for_new_proxy
reader_ends 3
repair_disk data

hang_proxy 'the proxy is killed'
on_machine alpha pkill -KILL -x duetproxy
reader_ends 3
wait_for_new_proxy
repair_disk data

hang_proxy 'the guard is killed'
systemctl_in_time kill --kill-who=main --signal=KILL
reader_ends 3
wait_for_new_proxy
repair_disk data

# No process is left that could close the old connections.
hang_proxy 'both are killed'
systemctl_in_time kill --signal=KILL
wait_for_new_proxy
repair_disk data
reader_ends 3

hang_proxy 'a reload after the disk has answered'
repair_disk data
wait_for 10 "[ -e $dir/has-read ]"
systemctl_in_time reload
wait_for_new_proxy
reader_ends 0
