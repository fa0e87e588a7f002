#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One node creates or deletes a snapshot earlier than the other.  That is no
# problem, and neither node reports one, unless the slower node fails.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

add_preload slow-sync

start_pair ()
{
  local node
  for node in a b; do
    SLOW_SYNC_FILE=$dir/$node.delay start_node $node dead=300000
  done
  wait_insync
  choose_primary a
}

# begin SLOW NODE COUNT COMMAND...: starts a snapshot COMMAND at NODE while the
# disk of node SLOW hangs.  Waits until the other node has COUNT snapshots.
begin ()
{
  local fast=a
  [ "$1" = b ] || fast=b
  echo -1 > "$dir/$1.delay"
  "$DUETCTL" -s "$dir/$2.ctl" snapshot "${@:4}" > "$dir/command.log" 2>&1 &
  command=$!
  tracked+=("$command")
  wait_for 30 "[ \"\$(node_status $fast .snapshots.count)\" = $3 ]"
}

# is_silent SLOW NODE COUNT COMMAND...: see begin.
is_silent ()
{
  local node
  begin "$@"
  for node in a b; do
    [ "$(node_status $node '[.snapshots.one_copy, .problems] == [0, []]')" = \
      true ] || fail "$*: node $node: $(node_status $node .problems)"
  done
  rm "$dir/$1.delay"
  wait "$command" || fail "$*: $(cat "$dir/command.log")"
}

# The node that gets the command prepares its files first, and deletes last.
# After a deletion, both nodes write their index again in the background.  If
# that write hung, the next command would not begin.  So each case gets a new
# pair.
for node in a b; do
  start_pair
  is_silent "$(peer_of $node)" $node 1 create monday
  is_silent $node $node 0 delete monday
  stop_node a
  stop_node b
  rm -r "$dir"/[ab].img*
done

start_pair
begin a b 1 create wednesday
kill_node a
wait_for 30 '[ "$(node_status b .snapshots.one_copy_names)" = wednesday ]'
