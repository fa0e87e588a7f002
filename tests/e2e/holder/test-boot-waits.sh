#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# In a pair without a witness, a fenced host boots without its network.  Its old
# copy does not serve.  A blackout of both hosts heals without a command, and a
# host that returns alone serves after take --fence.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/holder-functions.sh

# io HOST SECONDS COMMAND
io ()
{
  on_machine "$1" timeout "$2" qemu-io -f raw -c "$3" \
    'nbd+unix:///?socket=/run/duetproxy/vm.sock'
}

waits ()
{
  local status=0
  wait_for 60 "on_machine $1 duetctl status vm | grep 'this host has booted'" ||
    fail "$(on_machine "$1" duetctl status vm)"
  io "$1" 5 'read 0 4k' || status=$?
  [ $status = 124 ] || fail "the program on $1 has ended with $status"
}

start_hosts
duetctl_at alpha create vm 16M --peer-via=ssh || fail "$(cat "$dir/says")"
io alpha 60 'write -P 1 0 4k'
holder_is alpha
cut_power alpha
duetctl_at beta take vm --fence || fail "$(cat "$dir/says")"
io beta 60 'write -P 2 0 4k'

boot_machine alpha
# The node waits even if its host's proxy does not notice the boot.
on_machine alpha bash -c 'grep -q vouches /var/lib/duetproxy/vm.state.turn &&
  sed -i "s/^boot .*/boot $(< /proc/sys/kernel/random/boot_id)/" \
    /var/lib/duetproxy/vm.state.turn'
waits alpha
join_cable
wait_healthy
io alpha 60 'read -P 2 0 4k'

echo 'A blackout'
cut_power alpha beta
give_power alpha
give_power beta
io beta 60 'write -P 3 0 4k'
wait_healthy

echo 'Only the holder returns'
cut_power alpha beta
give_power beta
waits beta
duetctl_at beta take --all --fence || fail "$(cat "$dir/says")"
io beta 60 'read -P 3 0 4k'
