#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# arbiter=etcd, two clients: the link is paused at either node, and a full
# resync asked for, under load: the primary goes on, the backup does not take
# over. Without etcd both are refused, and the pair serves on. A primary that
# dies while the link is paused is not followed by a copy that lacks writes; nor
# is any node by one that was restored from a snapshot.
# Runs alone: a command fails if etcd gets too little processor time to answer.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

# stays_out NODE REASON: it knows from etcd that it must not serve, while the
# other one is away.
stays_out ()
{
  local node=$1 why=$2 before end
  wait_for 20 'node_status "$node" .reason | grep -qE "$why"' ||
    fail "$(node_status "$node")"
  before=$(answered)
  end=$(($(now_ms) + 1800))
  while [ "$(now_ms)" -lt $end ]; do
    ! is_serving "$node" || fail "$node serves: $(node_status "$node")"
    [ "$(answered)" = "$before" ] || fail 'somebody is answered'
    sleep 0.1
  done
}

# advises_resume NODE: it does not take a pause for the loss of its peer.  Only
# a node that has not paused the link itself learns of the peer from etcd.
advises_resume ()
{
  wait_for 20 "node_status $1 .reason_id | grep -E 'PEER_AHEAD|PAUSED_HERE'" &&
    node_status "$1" .reason | grep -qE 'run duetctl resume( there)?$' ||
    fail "$(node_status "$1")"
}

# take_snapshot NAME: of $old, in $dir/NAME, as a power cut would leave it.
take_snapshot ()
{
  mkdir "$dir/$1"
  kill_node "$old" STOP
  cp --sparse=always "$dir/$old.img" "$dir/$old.img.duet" "$dir/$1"
  kill_node "$old" CONT
}

make_network 1
start_etcd
start_pair_with_clients

for which in first second; do
  wait_primary
  with_cut "paused at ${!which}" \
    'ctl "${!which}" pause || fail "$(cat "$dir/says")"
     wait_state "$first" solo' \
    '[ "$(primary)" = "$first" ] || fail "another one serves"
     advises_resume "$second"
     ctl "${!which}" resume || fail "$(cat "$dir/says")"'
  [ "$(primary)" = "$first" ] || fail 'another one serves'
done
with_cut 'full resync' \
  'ctl "$first" resync --full --yes || fail "$(cat "$dir/says")"' true

# The primary dies meanwhile: the key says that it went on alone.
# The pause ends sessions, as above: what is unanswered then is sent again.
note_fault begin
ctl "$second" pause || fail "$(cat "$dir/says")"
wait_answered "$pause"
kill_node "$first"
ctl "$second" resume || fail "$(cat "$dir/says")"
stays_out "$second" 'continued without this'
restart_node "$first"
end_fault 'primary killed while paused'

# The other node is away, and this one was restored to a moment when it was
# alone, or one of two that went on alone later.
wait_primary
old=$first other=$second
note_fault begin
take_snapshot both
wait_insync 60
kill_node "$other"
wait_state "$old" solo
wait_answered "$pause"
take_snapshot alone
restart_node "$other"
wait_insync 60
kill_node "$old"
wait_state "$other" solo
wait_answered "$pause"
kill_node "$other"
for moment in both alone; do
  cp --sparse=always "$dir/$moment/"* "$dir"
  restart_node "$old"
  stays_out "$old" 'etcd .* later generation|continued without this'
  kill_node "$old"
done
restart_node "$old"
restart_node "$other"
end_fault 'restored while the peer was away'

# Without etcd nobody could go on alone.
wait_primary
kill_member e1
wait_for 20 '[ "$(node_status "$first" .arbiter.reached)" = false ]' ||
  fail "$(node_status "$first" .arbiter)"
for command in pause 'resync --full --yes'; do
  # shellcheck disable=SC2086  # words of their own
  ctl "$first" $command && fail "$command: $(cat "$dir/says")"
  grep -q 'etcd does not let the primary continue alone' "$dir/says" ||
    fail "$command: $(cat "$dir/says")"
done
wait_answered "$pause"
is_insync a && is_insync b || fail 'the pair is apart'
start_member e1
wait_member e1
finish
