#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Four hosts in two rooms, and a witness.  The cable between the rooms is cut,
# and each room loses its power.  Each volume is served again without a command,
# with all flushed writes.  Copies that were rebuilt in one room move apart when
# the other room is back.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/rebalance-functions.sh

declare -A hosts_in=([east]='alpha beta' [west]='gamma delta')
# The volumes "east" and "west" have a guest in that room.
volumes=(east west idle)
pattern=0

is_apart ()
{
  [[ $(hosts_of epsilon "$1") =~ ^(alpha|beta),(delta|gamma)$ ]]
}

has_votes_apart ()
{
  [[ $(members_of "$1") =~ ^(alpha|beta),(gamma|delta),epsilon$ ]]
}

await_safe_rooms ()
{
  local name
  for name in "${volumes[@]}"; do
    wait_for 120 "is_apart $name || ! sleep 2" ||
      fail "$name: $(on_machine alpha duetctl jobs)"
    is_on "$name" "$(hosts_of epsilon "$name")"
  done
  for name in alpha beta gamma delta; do
    wait_for 120 "has_votes_apart $name || ! sleep 2" ||
      fail "$name has the members $(members_of $name)"
  done
  wait_for 120 "duetctl_at epsilon jobs --json && jq -e 'all(.moves == [])' \
    '$dir/says' > /dev/null || ! sleep 2" || fail "$(cat "$dir/says")"
}

guest_continues ()
{
  local goal=$(($(guest_requests "$1") + 30))
  wait_for 60 "[ \$(guest_requests $1) -ge $goal ]" ||
    fail "the guest of $1: $(cat "$dir/$1.guest")"
}

# lose_room LOST STAYING: the last write of "idle" comes from the lost room.
lose_room ()
{
  local lost=${hosts_in[$1]} staying=${hosts_in[$2]}
  stop_guest "$1"
  does "${lost% *}" idle "write -f -P $((++pattern)) 0 1M"
  # shellcheck disable=SC2086 # two names
  cut_power $lost
  guest_continues "$2"
  does "${staying#* }" idle "read -P $pattern 0 1M"
  does "${staying#* }" idle "write -f -P $((++pattern)) 0 1M"
  "$BUILD/tests/tool-writer" verify "$(uri "${staying% *}" "$1")" \
    "$dir/$1.state"
}

bring_room_back ()
{
  local name
  for name in ${hosts_in[$1]}; do
    give_power "$name"
  done
  await_safe_rooms
  does "$name" idle "read -P $pattern 0 1M"
  start_guest "${guest_host[$1]}" "$1"
}

start_blank_hosts alpha beta gamma delta epsilon
succeeds alpha setup beta gamma delta --yes
succeeds alpha create east 8M --to=alpha,beta
succeeds alpha create west 8M --to=alpha,beta
succeeds alpha create idle 8M --to=beta,gamma
start_guest alpha east
start_guest delta west

echo "$SECONDS s: health names what depends on one room"
refused_at 1 'small letters' alpha host set alpha --room=East
refused_at 1 'beta has a copy of' alpha host set beta --room=witness
as_documented install alpha 'duetctl host set alpha beta --room=east'
verdict_is 1 "$(printf 'depends on one room %s; ' delta 'etcd in room east' \
  gamma)depends on one room room east" alpha
as_documented install alpha 'duetctl host add root@epsilon --room=witness'
as_documented install alpha 'duetctl host set gamma delta --room=west'
succeeds gamma rebalance --yes
cat "$dir/says"
await_safe_rooms
# A separation may have been faster, and leaves the guests to this command.
succeeds gamma rebalance --yes
reads_locally east
reads_locally west
refused_at 1 'epsilon is a witness' alpha move idle --to=epsilon
verdict_is 0 '' alpha epsilon
succeeds beta host
said '^epsilon  *witness  *up  *0  *member'

echo "$SECONDS s: the cable between the rooms is cut"
does alpha idle "write -f -P $((++pattern)) 0 1M"
cut "${hosts_in[east]}" "${hosts_in[west]}"
guest_continues east
guest_continues west
await alpha east '.state == "solo" and .serving'
await delta west '.state == "solo" and .serving'
does epsilon idle "read -P $pattern 0 1M"
repair_network
await_safe_rooms

echo "$SECONDS s: the first room loses its power"
lose_room east west
bring_room_back east

echo "$SECONDS s: the second room loses its power, and stays off"
succeeds alpha set rebuild-after=5s --yes
lose_room west east
for name in "${volumes[@]}"; do
  is_on "$name" alpha,beta
done
lists alpha 'room east: the loss of this room would stop'

echo "$SECONDS s: the copies move apart without a command"
bring_room_back west
guest_continues east
stop_guest east
stop_guest west
all_is_well alpha gamma
[ -z "$(files_of epsilon)" ] || fail "the witness has $(files_of epsilon)"
