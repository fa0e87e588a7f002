#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A command that waits names its step at a terminal, but not while a program
# such as ssh asks the user there.  A script gets that line only for a change.
. "$(dirname "$0")/../lib/functions.sh"
require_command script

# This node accepts connections, and never answers.
socket=$dir/control
timeout 60 python3 -c 'import socket, sys, time
server = socket.socket(socket.AF_UNIX)
server.bind(sys.argv[1])
server.listen(16)
time.sleep(60)' "$socket" &
node=$!
wait_for 30 "test -S $socket" || fail 'the node has no socket'

# at_terminal NAME COMMAND: nobody types anything.
at_terminal ()
{
  script -qc "$2" /dev/null < <(sleep 12) > "$dir/$1" || true
}

waits="timeout --foreground 8 $DUETCTL -s $socket"
at_terminal terminal "$waits status" &
runs=($!)
at_terminal question "timeout --foreground 10 cat /dev/tty & $waits status" &
runs+=($!)
$waits status > "$dir/query" 2>&1 &
runs+=($!)
$waits pause > "$dir/change" 2>&1 &
runs+=($!)
$waits pause --json > "$dir/json" 2>&1 &
runs+=($!)
wait "${runs[@]}" || true
kill $node

for name in terminal change; do
  grep -q '  still working ([5-7] s)' "$dir/$name" ||
    fail "$name: no step in: $(cat "$dir/$name")"
done
for name in question query json; do
  ! grep still "$dir/$name" || fail "$name: the step is shown"
done
