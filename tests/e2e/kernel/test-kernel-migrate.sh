#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# A busy guest whose root disk is a volume is live-migrated back and forth
# between two QEMUs.  Each QEMU has its own proxy to the same pair, as on two
# hypervisors.  During every second migration, the primary is killed.  The
# guest's data must stay intact.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

require_command qemu-img e2fsck socat

moves=${MOVES:-10}
SIZE=$(stat -c %s "$GUEST/root.img")
start_pair

# start_host N: starts the proxy of host N, with its own state file.
start_host ()
{
  start_proxy_to "proxy$1" "$(proxied_uri a)" "$(proxied_uri b)" -- \
    state="$dir/state.$1"
}
start_host 0
start_host 1
qemu-img convert -n -f raw -O raw "$GUEST/root.img" "$(proxy_uri_of proxy0)"

# on_host N [ARG...]: starts QEMU on host N, to boot or to receive a migration.
on_host ()
{
  local host=$1
  shift
  root_disk=(-drive
    "file=nbd:unix:$dir/proxy$host.sock,format=raw,if=virtio,cache=none")
  boot_guest -monitor "unix:$dir/monitor.$host,server=on,wait=off" "$@"
}

monitor ()
{
  echo "$2" | socat - "unix-connect:$dir/monitor.$1"
}

# move FROM TO: migrates the guest, with the serial console that the test uses.
move ()
{
  local from=$1 to=$2 old=$qemu start_ms
  rm -f "$dir/migrate.sock"
  incoming=1 on_host "$to" -incoming "unix:$dir/migrate.sock"
  wait_for 20 '[ -S "$dir/migrate.sock" ]' || fail "$(cat "$dir/qemu.log")"
  start_ms=$(now_ms)
  monitor "$from" "migrate -d unix:$dir/migrate.sock" > /dev/null
  [ $((i % 2)) = 1 ] || kill_node "$first"
  wait_for 120 "monitor $from 'info migrate' |
                  grep -E 'status: (completed|failed)' > /dev/null"
  said=$(monitor "$from" 'info migrate')
  [[ $said == *'status: completed'* ]] || fail "the migration failed: $said"
  monitor "$from" quit > /dev/null || true
  wait_for 20 "! is_alive $old" || fail 'the old QEMU does not end'
  echo "moved in $(($(now_ms) - start_ms)) ms"
}

guest_words=rw
on_host 0
in_guest 'mkdir /work'
start_work /work
here=0
for ((i = 1; i <= moves; i++)); do
  wait_insync 60
  wait_primary
  move $here $((1 - here))
  here=$((1 - here))
  in_guest longest_pause
  echo "longest pause: $said ms"
  is_alive "${pid[$first]:-0}" || start_node "$first"
done
end_work
in_guest 'all_sums_are_right /work'
in_guest 'database_is_whole /work/db'
in_guest 'mount -o remount,ro /'
stop_guest
wait_insync 60
stop_nbdkit proxy0
stop_nbdkit proxy1
stop_pair
e2fsck -fn "$dir/a.img" > "$dir/e2fsck.log" 2>&1 ||
  fail "$(cat "$dir/e2fsck.log")"
