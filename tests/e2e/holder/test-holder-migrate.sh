#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A virtual machine that writes continuously is live-migrated between two hosts.
# The new host becomes the holder after one announcement.  After each
# migration, the network between the hosts is cut.  The machine keeps writing,
# the other host cannot write, and the copies do not diverge.  Set ROUNDS=10 for
# more migrations.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/holder-functions.sh
. tests/e2e/lib/counter-functions.sh

require_command qemu-system-x86_64 socat

# start_machine HOST [OPTION...]
start_machine ()
{
  local disk=driver=nbd,node-name=disk,reconnect-delay=60
  disk+=,server.type=unix,server.path=/run/duetproxy/vm.sock
  on_machine "$1" qemu-system-x86_64 -nodefaults -display none -m 16 \
    -monitor unix:/run/vm.monitor,server,nowait -daemonize \
    -pidfile /run/vm.pid -blockdev "$disk" -device ide-hd,drive=disk \
    "${@:2}" > "$dir/qemu.out" 2>&1 ||
    fail "$(cat "$dir/qemu.out")"
}

# monitor HOST COMMAND
monitor ()
{
  echo "$2" | socat -t 5 - "UNIX-CONNECT:$(root_of "$1")/run/vm.monitor" |
    tr -d '\r'
}

end_machine ()
{
  local process
  process=$(root_of "$1")/proc/$(cat "$(root_of "$1")/run/vm.pid")
  monitor "$1" quit > /dev/null || :
  wait_for 20 "! [ -e '$process' ]" ||
    fail "the machine on $1 does not end"
}

# move FROM TO
move ()
{
  duetctl_at "$2" take --incoming vm || fail "$(cat "$dir/says")"
  start_machine "$2" -incoming tcp:0.0.0.0:4444
  monitor "$1" "migrate -d tcp:${address[$2]}:4444" > /dev/null
  wait_for 60 "monitor $1 'info migrate' | grep 'status: completed'" ||
    fail "$(monitor "$1" 'info migrate')"
  counts "$2" vm
  holder_is "$2"
  end_machine "$1"
}

# no_write HOST: a write on HOST must not succeed within three seconds.
no_write ()
{
  ! timeout 3 qemu-io -f raw -c 'write -P 66 1M 4k' \
    "nbd+unix:///?socket=$(root_of "$1")/run/duetproxy/vm.sock" \
    > "$dir/out" 2>&1 || fail "a write on $1 succeeded: $(cat "$dir/out")"
}

start_hosts
make_disk "$(root_of alpha)/root/disk.qcow2"
duetctl_at alpha create vm 8M --from=disk.qcow2 --peer-via=ssh ||
  fail "$(cat "$dir/says")"
start_machine alpha
counts alpha vm
holder_is alpha

# The destination QEMU starts and quits without a migration.  The holder stays.
start_machine beta -incoming tcp:0.0.0.0:4444
counts alpha vm
end_machine beta
counts alpha vm
holder_is alpha

from=alpha to=beta
rounds=${ROUNDS:-$(short_or_long 1 2)}
for ((round = 1; round <= rounds; round++)); do
  move "$from" "$to"
  cut_cable
  counts "$to" vm
  no_write "$from"
  counts "$to" vm
  join_cable
  wait_healthy
  holder_is "$to"
  counts "$to" vm
  read -r from to <<< "$to $from"
done
end_machine "$from"
wait_healthy
same_data
