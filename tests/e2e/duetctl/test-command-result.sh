#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A command that a stopped node has not answered does not take effect later.
# discard --all asks first, and spares a diverged copy that a client uses.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes takeover=any
choose_primary a

kill_node b
nbdsh "$(node_uri a)" 'h.pwrite(b"a" * 4096, 0)'
kill_node a STOP
status=0
ctl a snapshot create late || status=$?
[ "$status" = 3 ] || fail "status $status: $(cat "$dir/says")"
start_node b takeover=any
nbdsh "$(node_uri b)" 'h.pwrite(b"b" * 4096, 0)'
kill_node a CONT
wait_state a diverged
wait_state b diverged
[ "$(node_status a .snapshots.count)" = 0 ] || fail 'the snapshot was created'

export DUET_CONF_DIR=$dir/conf
mkdir "$dir/conf"
printf '%s\n' "node=$(hostname) 192.0.2.1" 'node=beta 192.0.2.2' \
  "control=$dir/a.ctl" > "$dir/conf/disk.conf"

# discard_all STATUS PART ANSWER
discard_all ()
{
  local status=0
  "$DUETCTL" discard --all <<< "$3" > "$dir/says" 2>&1 || status=$?
  [ "$status" = "$1" ] && grep -q "$2" "$dir/says" ||
    fail "status $status: $(cat "$dir/says")"
}

discard_all 1 'disk: would lose at most' no
mkfifo "$dir/go"
nbdsh "$(node_uri a)" 'sys.stdin.read()' < "$dir/go" &
tracked+=($!)
exec 4> "$dir/go"
wait_for 20 '[ "$(node_status a .connections)" = 1 ]'
discard_all 1 'disk: not discarded: clients use this copy' yes
exec 4>&-
wait_for 20 '[ "$(node_status a .connections)" = 0 ]'
discard_all 0 'disk: discarded' yes
wait_insync
nbdsh "$(node_uri b)" 'assert h.pread(4096, 0) == b"b" * 4096'
identical
