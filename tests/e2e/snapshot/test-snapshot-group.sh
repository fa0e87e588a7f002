#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl snapshot create --volumes shows many volumes at one instant, even if
# their primaries are on different hosts.  After a failure, no volume has the
# snapshot, and clients continue.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# start_volume VOLUME HOST PARAMETER...: starts the node of VOLUME on HOST.
start_volume ()
{
  local name=$1-$2
  mkdir -p "$dir/$2"
  printf '%s\n' 'node=a 127.0.0.1' 'node=b 127.0.0.2' \
    "control=$dir/$name.ctl" > "$dir/$2/$1.conf"
  start_plugin "$name" --unix="$dir/$name.sock" file="$dir/$name.img" \
    size=4M control="$dir/$name.ctl" "${@:3}"
}

# start_pair VOLUME PRIMARY
start_pair ()
{
  local a b
  free_port a
  link_port[$1-a]=$a
  free_port b
  link_port[$1-b]=$b
  start_volume "$1" a listen="127.0.0.1:$a" peer="127.0.0.1:$b" dead=10s
  start_volume "$1" b listen="127.0.0.1:$b" peer="127.0.0.1:$a" dead=10s
  wait_for 30 "is_insync $1-a && is_insync $1-b"
  nbdsh "$(proxy_uri_of "$1-$2")" pass
  wait_state "$1-$2" primary
}

# on HOST ARGUMENT...: runs duetctl there.
on ()
{
  DUET_NODE=$1 DUET_CONF_DIR=$dir/$1 "$DUETCTL" "${@:2}"
}

# refused STATUS PART ARGUMENT...
refused ()
{
  local status=0
  on a "${@:3}" > "$dir/says" 2>&1 || status=$?
  [ "$status" = "$1" ] && grep -q "$2" "$dir/says" ||
    fail "status $status: $(cat "$dir/says")"
}

# owners NAME: prints how many nodes have the snapshot NAME.
owners ()
{
  local socket
  for socket in "$dir"/*.ctl; do
    "$DUETCTL" -s "$socket" snapshot list --json
  done | jq -s "[.[].snapshots[] | select (.name == \"$1\" and .here)] | length"
}

# is_one_instant NAME HOST: the client writes each number to data, then to log,
# then to solo1.  So no volume is ahead of an earlier one, or two behind.
is_one_instant ()
{
  nbdsh "nbd+unix:///snapshot/$1?socket=$dir/data-$2.sock" "
counts = [int.from_bytes(h.pread(8, 0), 'big')]
for node in 'log-$2', 'solo1-a':
    h = nbd.NBD()
    h.connect_uri(f'nbd+unix:///snapshot/$1?socket=$dir/{node}.sock')
    counts.append(int.from_bytes(h.pread(8, 0), 'big'))
print(counts)
data, log, solo = counts
sys.exit(0 if data >= log >= solo >= data - 1 > 0 else 7)"
}

client_continues ()
{
  local before
  before=$(stat -c %s "$dir/progress")
  wait_for 30 "[ \$(stat -c %s '$dir/progress') -gt $((before + 2)) ]" ||
    fail 'the client does not continue'
}

# steps NODE NAME CODE: acts as duetctl on one node, up to the step "hold".
# Then runs CODE, and ends without the step "keep".
steps ()
{
  timeout 100 /usr/bin/python3 -c "
import json, os, socket
s = socket.socket(socket.AF_UNIX)
s.connect('$dir/$1.ctl')
lines = s.makefile()
def ask(**request):
    s.sendall(json.dumps(request).encode() + b'\n')
    return json.loads(lines.readline()).get('error')
assert ask(command='snapshot-group', name='$2') is None
assert ask(do='reserve') is None
assert ask(do='hold') is None
$3"
}

start_pair data a
start_pair log b
all=data,log
solos=$(short_or_long 3 18)
for i in $(seq "$solos"); do
  start_volume "solo$i" a peer=none
  all+=,solo$i
done

touch "$dir/progress"
nbdsh "$(proxy_uri_of data-a)" "
handles = [h, nbd.NBD(), nbd.NBD()]
handles[1].connect_unix('$dir/log-b.sock')
handles[2].connect_unix('$dir/solo1-a.sock')
progress = os.open('$dir/progress', os.O_WRONLY)
count = 0
while not os.path.exists('$dir/enough'):
    count += 1
    for h in handles:
        h.pwrite(count.to_bytes(8, 'big'), 0)
    os.write(progress, b'.')
    time.sleep($(short_or_long 0.005 0))" &
client=$!
tracked+=("$client")
before_kills "touch '$dir/enough'"
client_continues

# Separate snapshots show different instants.
for volume in data log solo1; do
  on a snapshot create apart "$volume"
  client_continues
done
status=0
is_one_instant apart a || status=$?
[ "$status" = 7 ] || fail "separate snapshots: status $status"

for i in $(seq "$(short_or_long 2 5)"); do
  on a snapshot create "few$i" --volumes=solo1,log,data
  is_one_instant "few$i" a
  is_one_instant "few$i" b
done
on a snapshot create many --volumes="$all" --json > "$dir/many"
[ "$(jq '.volumes | length' "$dir/many")" = $((solos + 2)) ] ||
  fail "$(cat "$dir/many")"
[ "$(owners many)" = $((solos + 4)) ] ||
  fail "$(owners many) nodes have the snapshot"
is_one_instant many b

# Commands on both hosts wait for each other.
commands=()
for i in 1 2; do
  on a snapshot create "a$i" --volumes=data,log,solo1 &
  commands+=($!)
  on b snapshot create "b$i" --volumes=log,data &
  commands+=($!)
  on a snapshot create "single$i" log &
  commands+=($!)
done
for command in "${commands[@]}"; do
  wait "$command" || fail 'a concurrent command has failed'
done
is_one_instant a1 a
is_one_instant a2 b

# All or nothing.
refused 2 'no such volume' snapshot create none --volumes=data,elephant
refused 2 'a name is missing' snapshot create none --volumes=data,,log
on a snapshot create taken solo2
refused 1 'solo2: .*already' snapshot create taken --volumes="$all"
[ "$(owners taken)" = 1 ] || fail "$(owners taken) nodes have the snapshot"
touch "$dir/broken-a.img.snapshots"
start_volume broken a peer=none
refused 1 'broken: .*error' snapshot create half --volumes=data,log,solo1,broken
[ "$(owners half)" = 0 ] || fail "$(owners half) nodes have the snapshot"
client_continues

# duetctl dies, on the host of the primary or of the backup.
for node in log-b log-a; do
  steps "$node" held pass
  client_continues
  steps "$node" unconfirmed 'assert ask(do="create") is None'
  wait_for 30 '[ "$(owners unconfirmed)" = 0 ]' || fail 'the snapshot stays'
done

touch "$dir/enough"
wait "$client" || fail 'the client has failed'

on a snapshot delete many solo3
on a snapshot delete many --volumes="$all" > "$dir/says"
grep -q 'solo3: skipped' "$dir/says" || fail "$(cat "$dir/says")"
[ "$(owners many)" = 0 ] || fail "$(owners many) nodes have the snapshot"
refused 1 'there is no snapshot' snapshot delete many --volumes="$all"

# The primary dies while it holds the writes.
steps log-a late "
os.kill(${pid[log-b]}, 9)
assert ask(do='create') is not None"
ctl log-a snapshot list
! grep -q late "$dir/says" || fail "$(cat "$dir/says")"
