#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# When a node reports that another host holds the volume, the proxy at once
# fails the requests of all programs that have used the volume.  They stay
# fenced after they reconnect, and after a restart of the proxy.  A new program
# is served.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxy-functions.sh
. tests/e2e/lib/http-functions.sh

describe ()
{
  printf 'duet/1 state=primary generation=1.00000000000000aa '
  printf 'node=000000000000000a size=%s primary=- %s\n' \
    "$(stat -c %s "$dir/disk")" "$1"
}

# start_client: starts a process that executes the Python lines sent to $to, and
# prints the results to $from.  h is its connection to the proxy, and connect ()
# reconnects.
start_client ()
{
  coproc client { exec /usr/bin/python3 -uc "
import errno, nbd, sys
def connect ():
  global h
  h = nbd.NBD ()
  h.connect_uri ('$proxy_uri')
def say (call):
  try:
    call ()
    print ('ok')
  except nbd.Error as e:
    print (e.errno)
connect ()
for line in sys.stdin:
  exec (line)
" 2> "$dir/client.log"; }
  tracked+=("$client_PID")
  exec {from}<&"${client[0]}" {to}>&"${client[1]}"
}

# expect ANSWER LINE
expect ()
{
  local answer
  echo "$2" >&"$to"
  read -r -t 20 answer <&"$from" ||
    fail "$2: no answer: $(cat "$dir/client.log")"
  [ "$answer" = "$1" ] || fail "$2: $answer instead of $1"
}

# fence TURN: makes the node refuse TURN, while a write is in flight.
fence ()
{
  local answer
  describe 'turn=0 held=99 holder=beta since=1700000000 fenced why=lost' \
    > "$dir/a.refusal"
  echo ":turn=$1:" > "$dir/a.refuse"
  describe 'turn=100 held=99 holder=beta since=1700000000' \
    > "$dir/a.description"
  : > "$dir/a.asked"
  touch "$dir/a.shutdown"
  echo "$write" >&"$to"
  wait_for 10 "grep -q ':turn=$1:' '$dir/a.asked'"
  rm "$dir/a.shutdown"
  read -r -t 20 answer <&"$from" || fail 'no answer'
  [ "$answer" = EIO ] || fail "the in-flight write returned $answer"
}

write='say (lambda: h.pwrite (b"x" * 512, 0))'
read='say (lambda: h.pread (512, 0))'

truncate -s "$SIZE" "$dir/disk"
describe 'turn=5' > "$dir/a.description"
start_actor a
start_test_proxy a -- state="$dir/state" connections=1 "$(http_of proxy)"
start_client
expect ok "$write"
grep -qxE "program $client_PID [0-9]* (attached|writer)" "$dir/state.turn" ||
  fail "$(cat "$dir/state.turn")"
tail -n 1 "$dir/a.asked" | grep -q ':turn=0:host=' ||
  fail 'the proxy did not ask for a new turn'

# The next session presents that turn, and the node refuses it.  The in-flight
# request fails, and so do all later ones.
fence 5
expect EIO "$write"
expect EIO "$read"
wait_for 10 "grep -q 'beta has used the volume since .*process $client_PID' \
  '$dir/proxy.log'"

said=$(http_get proxy status.json |
  jq -r '"\(.holder.host) \(.holder.turn) \(.fenced)"')
[ "$said" = "beta 99 [$client_PID]" ] || fail "status: $said"

# Other programs are served, and this program stays fenced.
nbd_python 'h.pwrite (b"y" * 512, 0)'
expect EIO "$write"

# The program also stays fenced after the proxy was killed and it reconnects.
kill_nbdkit proxy
start_test_proxy a -- state="$dir/state" connections=1
echo 'connect ()' >&"$to"
expect EIO "$write"
[ "$(head -c 1 "$dir/disk")" = y ] || fail 'the fenced program has written'

claim () { send_claim "$proxy_uri" "$1"; }

describe 'turn=112 held=112 holder=alpha since=1700000000' \
  > "$dir/a.description"
[[ $(claim take) == *state=done*' held=112 holder=alpha '* ]] ||
  fail 'not taken'
tail -n 1 "$dir/a.asked" | grep -q ':turn=[0-9]*:take:host=' ||
  fail "asked: $(tail -n 1 "$dir/a.asked")"
[[ $(claim fence) == *state=done* ]] || fail 'not taken with --fence'
tail -n 1 "$dir/a.asked" | grep -q ':turn=112:fence:host=' ||
  fail "asked: $(tail -n 1 "$dir/a.asked")"
describe 'turn=112 held=112 since=1700000000' > "$dir/a.description"
[[ $(claim release) == *state=done*' held=112 since='* ]] ||
  fail 'not released'
tail -n 1 "$dir/a.asked" | grep -q ':turn=112:release:host=' ||
  fail "asked: $(tail -n 1 "$dir/a.asked")"

# After a clean disconnect and a reconnect, the program counts as new.
echo 'h.shutdown (); connect ()' >&"$to"
expect ok "$write"
[[ $(claim release) == *state=refused*"process_$client_PID"* ]] ||
  fail 'released while a program uses it'

# take is refused if the nodes do not have clients=one.
describe 'turn=0' > "$dir/a.description"
[[ $(claim take) == *state=refused*clients=one* ]] ||
  fail 'taken without clients=one'

# Without state=, a program still stays fenced when the proxy is reloaded.
stop_nbdkit proxy
describe 'turn=200' > "$dir/a.description"
start_test_proxy a -- connections=1
echo 'connect ()' >&"$to"
expect ok "$write"
fence 200
"$BUILD/duetproxy" --reload="${pid[proxy]}" || fail 'the reload failed'
expect EIO "$write"
nbd_python 'h.pwrite (b"z" * 512, 0)'
expect EIO "$read"
