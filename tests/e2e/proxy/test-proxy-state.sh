#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The proxy shows the generation that served it last, across failover and
# kill -9; with state= its id stays and session numbers never go back, also when
# the disk is full, and while it cannot be written the proxy says so.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxy-functions.sh
. tests/e2e/lib/http-functions.sh
require_command curl

describe ()
{
  echo "duet/1 state=$2 generation=$3 node=000000000000000$1" \
       "size=67108864 primary=-" > "$dir/$4.description"
}
last_of () { tail -n 1 "$dir/$1.asked"; }
session_of () { last_of "$1" | cut -d: -f3; }

first=1.00000000000000aa
second=2.00000000000000bb
none=0.0000000000000000
describe 1 primary $first a
describe 2 solo $second b

start_actor a
start_actor b
touch "$dir/b.refuse" "$dir/a.shutdown"
start_test_proxy a b -- state="$dir/state" connections=1

# Opened, but nothing answered yet: nothing noted.
wait_for 10 "[ \$(wc -l < '$dir/a.asked') -ge 3 ]"
[[ $(last_of a) == duet/1:*:*:$none* ]] || fail "asked: $(last_of a)"
grep -qx "generation $none" "$dir/state" || fail 'noted without an answer'

# The proxy asks for the first answer itself: it is noted before any
# client's request.
rm "$dir/a.shutdown"
nbd_python 'h.get_size ()'
grep -qx "generation $first" "$dir/state" || fail 'not noted'

# Failover: b is shown what a served.
rm "$dir/b.refuse"
touch "$dir/a.shutdown" "$dir/a.refuse"
nbd_python 'h.pread (512, 0)'
[[ $(last_of b) == duet/1:*:*:$first* ]] || fail "asked: $(last_of b)"
grep -qx "generation $second" "$dir/state" || fail 'not noted'
id=$(last_of b | cut -d: -f2)
number=$(session_of b)

# kill -9 and a new start: same id, higher number, newest generation.
kill_nbdkit proxy
start_test_proxy a b -- state="$dir/state" connections=1
nbd_python 'h.pread (512, 0)'
[[ $(last_of b) == duet/1:$id:*:$second* ]] || fail "asked: $(last_of b)"
[ "$(session_of b)" -gt "$number" ] || fail 'session numbers went back'
stop_nbdkit proxy

# Without state=: another id, no generation.
: > "$dir/b.asked"
start_test_proxy a b -- connections=1
nbd_python 'h.pread (512, 0)'
[[ $(head -n 1 "$dir/b.asked") == duet/1:*:*:$none* ]] ||
  fail "asked: $(cat "$dir/b.asked")"
[ "$(last_of b | cut -d: -f2)" != "$id" ] || fail 'the same client id'
stop_nbdkit proxy

# All connections of a session ask with one name.  There are several when a
# client has several requests; those that a busy node turns away are missing,
# and there once it has room.
read_several ()
{
  nbd_python 'for i in range (8):
  h.aio_pread (nbd.Buffer (512), 512 * i)
while h.aio_in_flight () > 0:
  h.poll (-1)'
}
has_connections ()
{
  [ "$(http_get proxy status.json |
       jq -r '"\(.connections) \(.connections_missing)"')" = "$1 $2" ]
}
: > "$dir/b.asked"
start_test_proxy a b -- connections=4 state="$dir/state" "$(http_of proxy)"
# An idle proxy would open a new session.
mkfifo "$dir/done"
nbd_python "open ('$dir/done').read ()" &
tracked+=($!)
exec {user}> "$dir/done"
wait_for 10 "grep -qv :idle '$dir/b.asked'"
nbd_python 'h.pread (512, 0)'
has_connections 1 0 || fail 'more connections than are needed'
touch "$dir/b.full"
read_several
wait_for 10 'has_connections 1 1' || fail 'it does not count what is missing'
rm "$dir/b.full"
wait_for 10 'read_several; has_connections 4 0' ||
  fail 'it does not ask again for what was missing'
grep -q '1 of 2 connections.* before the handshake: .*connection limit' \
  "$dir/proxy.log" || fail 'the log has no reason'
wait_for 10 "[ \$(grep -cv :idle '$dir/b.asked') -eq 4 ]"
[ "$(grep -v :idle "$dir/b.asked" | sort -u | wc -l)" -eq 1 ] ||
  fail 'different names'
exec {user}>&-

# Without any client it notes under what it was taken in.
third=3.00000000000000cc
describe 1 solo $third a
rm "$dir/a.refuse" "$dir/a.shutdown"
kill_nbdkit b
wait_for 10 "grep -qx 'generation $third' '$dir/state'" ||
  fail "$(cat "$dir/state")"

# The disk is full: the file has its room there already.
require_root
stop_nbdkit proxy
mkdir "$dir/small"
mount -t tmpfs -o size=64k none "$dir/small" || skip 'cannot mount'
at_exit 'umount -l "$dir/small"'
start_test_proxy a -- state="$dir/small/state"
nbd_python 'h.pread (512, 0)'
dd if=/dev/zero of="$dir/small/junk" bs=4k 2> "$dir/says" || :
grep -q 'No space' "$dir/says" || fail 'the disk is not full'
kill_nbdkit proxy
describe 1 solo 4.00000000000000dd a
start_test_proxy a -- state="$dir/small/state" "$(http_of proxy)"
nbd_python 'h.pread (512, 0)'
grep -qx 'generation 4.00000000000000dd' "$dir/small/state" ||
  fail "$(cat "$dir/small/state")"

# The disk is read-only: the proxy starts, says why it waits, and goes on.
kill_nbdkit proxy
mount -o remount,ro "$dir/small"
start_test_proxy a -- state="$dir/small/state" "$(http_of proxy)"
nbd_python 'h.pread (512, 0)' &
client=$!
tracked+=("$client")
wait_for 10 'http_get proxy healthz | grep "state= cannot.*Read-only file"' ||
  fail "$(http_get proxy healthz)"
[ "$(http_get proxy status.json | jq -r .state_problem)" = \
  'Read-only file system' ] || fail "$(http_get proxy status.json)"
if "$BUILD/duetproxy" -f -U "$dir/x.sock" "node=$(server_uri a)" \
     state="$dir/small/state" 2> "$dir/says"; then
  fail 'two with one state file'
fi
grep -q 'another proxy' "$dir/says" || fail "$(cat "$dir/says")"
# Measure the processor time of two seconds, in ticks of 10 ms.
ticks () { awk '{ print $14 + $15 }' "/proc/${pid[proxy]}/stat"; }
before=$(ticks)
sleep 2
used=$(($(ticks) - before))
echo "$used ticks while the file cannot be written"
[ "$used" -lt 15 ] || fail 'the proxy retries without a pause'
mount -o remount,rw "$dir/small"
wait "$client" || fail 'the client is not served'
[ "$(http_get proxy status.json | jq -r '"\(.healthy) \(.state_problem)"')" \
  = 'true null' ] || fail "$(http_get proxy status.json)"
