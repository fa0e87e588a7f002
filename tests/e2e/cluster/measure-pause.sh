#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# measure-pause.sh [ROUNDS]: prints the pause of a guest after the power cut of
# another host, for bench/cluster.py.  The cluster has three hosts and the
# default timeouts.  Each host fails once in each round.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

declare -A next=([alpha]=beta [beta]=gamma [gamma]=alpha)

# start_guest HOST VOLUME: it writes, and verifies its data at its end.
start_guest ()
{
  local count="$BUILD/tests/tool-writer count $dir/$2.state"
  "$BUILD/tests/tool-writer" run "$(uri "$1" "$2")" "$dir/$2.state" \
    area=$((4 << 20)) max=4096 connections=1 depth=1 rate=100 seconds=25 \
    > "$dir/$2.log" 2>&1 &
  guests+=("$!")
  tracked+=("$!")
  wait_for 20 "[ \$($count) -gt 0 ]"
}

# pause_ms VOLUME
pause_ms ()
{
  sed -n 's/.*longest pause \([0-9]*\) ms.*/\1/p' "$dir/$1.log"
}

# is_leader HOST
is_leader ()
{
  on_machine "$1" bash -ec 'cd /etc/duet; file=$(echo witness-*.pem)
    url=$(grep -o "https://$0:[0-9]*" pair.conf)
    curl -sSf --cacert $file --cert $file "$url/v3/maintenance/status" -d {}' \
    "${address[$1]}" | jq '.leader == .header.member_id'
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
for ((round = 0; round < ${1:-2}; round++)); do
  for name in alpha beta gamma; do
    peer=${next[$name]} guests=()
    # The failing host has the backup of "near", and the primary of "far".
    succeeds "$peer" create near 8M --to="$peer,$name"
    succeeds "$name" create far 8M --to="$name,$peer"
    all_is_well "$name"
    start_guest "$peer" near
    start_guest "${next[$peer]}" far
    succeeds "$name" switchover far --to="$name"
    await "$peer" near '.state == "primary"'
    leads=$(is_leader "$name")
    cut_power "$name"
    is_alive "${guests[0]}" || fail 'the cut came too late'
    for guest in "${guests[@]}"; do
      wait "$guest" || fail "$(cat "$dir"/{near,far}.log)"
    done
    echo "figure|$leads|$(pause_ms near)|$(pause_ms far)"
    give_power "$name"
    all_is_well "$name" "$peer"
    for volume in near far; do
      succeeds "$peer" delete $volume --data --yes
      rm "$dir/$volume.state"
    done
  done
done
