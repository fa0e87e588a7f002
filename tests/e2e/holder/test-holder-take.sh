#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host takes the volume at a node that has missed the other host's writes.
# That node fails before it answers a request, and its copy is discarded.  The
# host's running program must be fenced, although it has the highest turn.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh


uri_of ()
{
  echo "nbd+unix:///?socket=$dir/$1.sock"
}

take ()
{
  [[ $(send_claim "$(uri_of "$1")" fence) == *state=done* ]] ||
    fail "$1 cannot take the volume"
}

# Makes each update of alpha's state file fail.
block_state_file ()
{
  rm -f "$dir/alpha.state.new"
  mkdir "$dir/alpha.state.new"
}

options=(clients=one durability=flush)
start_node a "${options[@]}"
start_node b "${options[@]}"
wait_insync
for host in alpha beta; do
  start_duetproxy $host -U "$dir/$host.sock" state="$dir/$host.state" \
    node="$(proxied_uri a)" node="$(proxied_uri b)"
done

mkfifo "$dir/awake"
exec {awake}<> "$dir/awake"
nbdsh "$(uri_of alpha)" "import contextlib, os
h.pwrite(b'1' * 4096, 0)
$(python_stop "${pid[alpha]}")
open('$dir/written', 'w').close()
open('$dir/awake').readline()
with contextlib.suppress(nbd.Error):
    h.pwrite(b'1' * 4096, 4096)
    os._exit(1)" &
program=$!
tracked+=("$program")
wait_for 20 '[ -e "$dir/written" ]' || fail 'the write has no reply'

kill_node a
take beta
nbdsh "$(uri_of beta)" "h.pwrite(b'2' * 8192, 0); h.flush()"
kill_nbdkit beta
kill_node b

start_node a "${options[@]}" --filter=delay rdelay=3600 wdelay=3600

# A crash must not leave the new turn on disk without its generation.
cp "$dir/alpha.state.turn" "$dir/old.turn"
block_state_file
kill -CONT "${pid[alpha]}"
take alpha
wait_for 20 'grep -q "cannot write" "$dir/alpha.log"' || fail 'nothing is saved'
cmp "$dir/alpha.state.turn" "$dir/old.turn" || fail 'the turn was saved first'
rmdir "$dir/alpha.state.new"

# Each command increases the turn.
for _ in 1 2; do
  take alpha
done
turn=$(send_claim "$(uri_of alpha)" fence | grep -o 'held=[0-9]*')
wait_for 20 "grep -qx 'turn ${turn#*=}' '$dir/alpha.state.turn'" ||
  fail 'the turn is not saved'
kill_nbdkit alpha STOP
kill_node a

start_node a "${options[@]}"
start_node b "${options[@]}"
wait_state a diverged
ctl a discard --yes
wait_insync 60

# The program must be recorded as fenced before the generation is forgotten.
block_state_file
kill -CONT "${pid[alpha]}"
wait_for 20 'grep -q fenced "$dir/alpha.state.turn"' || fail 'nothing is fenced'
rmdir "$dir/alpha.state.new"
echo >&"$awake"
wait "$program" || fail 'the old program has written'
nbdsh "$(uri_of alpha)" "assert h.pread(8192, 0) == b'2' * 8192"
