#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A second "duet-proxmox setup --network=" moves the disk of a running guest to
# another network.  If the hosts cannot reach each other there, nothing changes.
# The network of the cluster stays as the second path.  --durability= changes
# the mode in the same way.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

LOCAL='' DURABILITY='' CACHE='' # the setup must add these settings

start_cluster
disk=vm-100-disk-0

setup ()
{
  on_machine alpha duet-proxmox setup --yes "$@" > "$dir/says" 2>&1
}

# A script has to answer only one question.
as_documented proxmox alpha './duet-proxmox setup --size=500G'
belongs 100 alpha
does alpha alloc_image shop conf 100 raw $disk 16384
does alpha activate_volume shop conf $disk
start_guest alpha $disk
guest_does alpha $disk 'write -P 1 0 1M'

# Each host has an address, but no route to the other one.
ip -n "$net-alpha" addr add 198.51.100.1/32 dev eth0
ip -n "$net-beta" addr add 198.51.100.2/32 dev eth0
! setup --network=198.51.100.0/24 || fail 'a network without a route is used'
grep -q 'beta cannot be reached at 198' "$dir/says" || fail "$(cat "$dir/says")"
! grep 198.51 {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.conf ||
  fail 'pair.conf keeps the refused addresses'

for host in alpha beta; do
  ip -n "$net-$host" route replace 198.51.100.0/24 dev eth0
done
setup --network=198.51.100.0/24 || fail "$(cat "$dir/says")"
guest_does alpha $disk 'read -P 1 0 1M'

# Without --network, the addresses stay.
setup || fail "$(cat "$dir/says")"
await_status beta $disk '.peer | .connected and (.address | test ("^198"))'

ip -n "$net-beta" route add blackhole 198.51.100.1
guest_does alpha $disk 'write -P 2 0 1M'
await_status beta $disk \
  '.healthy and any (.peer.paths[]; .current and (.address | test ("^192")))'

# The mode changes while the guest runs, and only with the option.
ip -n "$net-beta" route del blackhole 198.51.100.1
await_status beta $disk '.durability == "write"'
! setup --durability=never || fail 'an unknown mode is accepted'
for mode in flush write; do
  setup --durability=$mode || fail "$(cat "$dir/says")"
  grep -q "set durability=$mode" "$dir/says" || fail "$(cat "$dir/says")"
  await_status beta $disk ".healthy and .durability == \"$mode\""
  guest_does alpha $disk 'read -P 2 0 1M'
  guest_does alpha $disk 'write -P 2 0 1M'
done
