# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# rebalance-functions.sh: guests on the hosts of a cluster that check their
# data, and the queue of moves.  Sourced after cluster-functions.sh.

declare -A guest=() guest_host=()

guest_requests ()
{
  "$BUILD/tests/tool-writer" count "$dir/$1.state"
}

# start_guest HOST VOLUME: a host sees only the clients of its own network
# namespace.
start_guest ()
{
  local before=0
  [ ! -e "$dir/$2.state" ] || before=$(guest_requests "$2")
  succeeds "$1" take "$2"
  nsenter --net="/run/netns/$net-$1" "$BUILD/tests/tool-writer" run \
    "$(uri "$1" "$2")" "$dir/$2.state" patience=120 area=2097152 max=16384 \
    connections=1 depth=1 rate=10 > "$dir/$2.guest" 2>&1 &
  guest[$2]=$! guest_host[$2]=$1
  tracked+=("$!")
  wait_for 60 "[ -e '$dir/$2.state' ] &&
    [ \$(guest_requests $2) -gt $before ]" ||
    fail "the guest of $2: $(cat "$dir/$2.guest")"
}

# stop_guest VOLUME: the guest must have had no error.  It reads all its data.
stop_guest ()
{
  kill -TERM "${guest[$1]}" && wait "${guest[$1]}" ||
    fail "the guest of $1: $(cat "$dir/$1.guest")"
  unset "guest[$1]"
  echo "$1: $(tail -n 1 "$dir/$1.guest")"
}

# queue_shows HOST CONDITION: waits until the queue fulfills a jq CONDITION.
queue_shows ()
{
  wait_for 120 "duetctl_at $1 rebalance status --json &&
    jq -e '$2' '$dir/says' > /dev/null || ! sleep 1" ||
    fail "$2: $(cat "$dir/says")"
}

# reads_locally VOLUME: the node on the host of its guest serves it.
reads_locally ()
{
  await "${guest_host[$1]}" "$1" '.state == "primary" and .healthy'
}
