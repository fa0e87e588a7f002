#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The resyncs of a host share a queue: two run at a time, and short resyncs and
# volumes in use go first.  A node that is stopped or killed, or whose peer
# hangs, loses its place.  A verify comes last.  duetctl list shows the queue.
# Runs alone: a resync that gets too little processor time counts as stalled.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# A sanitized node checks its whole block map in each step.
[ -z "$SAN" ] || skip 'the resyncs of sanitized nodes count as stalled'

export DUET_CONF_DIR=$dir/conf DUET_NODE=alpha
mkdir "$dir/conf"

# The nodes of VOLUME are VOLUME-a on the host alpha, and VOLUME-b on beta.
peer_of ()
{
  case $1 in *-a) echo "${1%a}b" ;; *-b) echo "${1%b}a" ;; esac
}

# start VOLUME-NODE [QUEUE]: a stopped peer keeps its link during the test.
start ()
{
  start_node "$1" size="${size[${1%-?}]}" dead=300000 takeover=any \
    region=1G resync-rate=64M resync-queue="${2:-$dir/queue-${1##*-}}"
}

# outdate VOLUME SIZE CODE [QUEUE]: creates VOLUME.  beta misses CODE's writes.
outdate ()
{
  local name port
  size[$1]=$2
  for name in "$1-a" "$1-b"; do
    free_port port
    nbd_port[$name]=$port
    free_port port
    link_port[$name]=$port
  done
  printf '%s\n' 'node=alpha 127.0.0.1' 'node=beta 127.0.0.2' \
    "control=$dir/$1-a.ctl" > "$dir/conf/$1.conf"
  start "$1-a" "${4:-}"
  start "$1-b"
  wait_for 30 "is_insync $1-a && is_insync $1-b"
  choose_primary "$1-a"
  stop_node "$1-b"
  nbdsh "$(node_uri "$1-a")" "$3"
}

# has_queue 'VOLUME...' 'VOLUME...': these resyncs run, and those wait.
has_queue ()
{
  [ "$("$DUETCTL" list --json | jq -r '
        map (select (.resync.position)) | sort_by (.resync.position) |
        [(false, true) as $waits |
         map (select (.resync.waiting == $waits) | .volume) | join (" ")] |
        join ("|")')" = "$1|$2" ]
}

wait_queue ()
{
  wait_for 30 "has_queue '$1' '$2'" || fail "$("$DUETCTL" list)"
}

done_by ()
{
  node_status "$1-a" .resync.done_bytes
}

wait_progress ()
{
  local target=$(($(done_by "$1") + (16 << 20)))
  wait_for 30 "[ \"\$(done_by $1)\" -gt $target ]"
}

# stands_still VOLUME OTHER: VOLUME sends nothing while OTHER makes progress.
stands_still ()
{
  local before
  before=$(done_by "$1")
  wait_progress "$2" && [ "$(done_by "$1")" = "$before" ]
}

shows_queue ()
{
  "$DUETCTL" list > "$dir/says"
  [[ $(sed -n '/^RESYNC/,$p' "$dir/says" | paste -sd ' ') =~ \
     used.*iB/s\ one.*iB/s\ two.*waiting\ three.*waiting ]] &&
    grep -q 'GiB left: all volumes have two copies in about [0-9:]*$' \
      "$dir/says"
}

# Zeros need no disk space, but at resync-rate= they last for the whole test.
# The nodes must not see holes, because a resync would skip them.
add_preload no-holes
declare -A size
zero='
for at in range(0, h.get_size(), 1 << 30):
    h.zero(1 << 30, at)'
outdate one 16G "$zero"
outdate two 24G "$zero"
outdate three 32G "$zero"
outdate used 40G "$zero"
for volume in three two one used; do
  start "$volume-b"
done
wait_queue 'one two' 'three used'

echo 'A volume in use goes first.'
/usr/bin/python3 -c 'import nbd, signal, sys
h = nbd.NBD()
h.connect_uri(sys.argv[1])
signal.pause()' "$(node_uri used-a)" &
tracked+=($!)
wait_queue 'used one' 'two three'
wait_for 30 shows_queue || fail "$(cat "$dir/says")"
wait_for 30 'ctl three-a status; grep "waiting as number 4" "$dir/says"'
wait_for 30 'stands_still three used'

echo 'A waiting volume serves its clients.'
nbdsh "$(node_uri three-a)" '
h.pwrite(b"x" * 4096, 0)
assert h.pread(4096, 0) == b"x" * 4096'

echo 'A short resync passes the long ones.'
random='h.pwrite(os.urandom(4 << 20), 0)'
outdate short 4M "$random"
start short-b
wait_for 30 'is_insync short-a'
cmp "$dir"/short-[ab].img

echo 'A verify waits for the resyncs, says so, and can be stopped.'
outdate checked 64M 'h.pwrite(os.urandom(16 << 20), 0)'
start checked-b
wait_for 30 'is_insync checked-a'
"$DUETCTL" verify checked --rate=1M > "$dir/verify.out" 2>&1 &
tracked+=($!)
wait_for 30 '[ "$(node_status checked-a .verify.waiting)" = true ]'
wait_progress used
before=$(node_status checked-a .verify.checked_bytes)
wait_progress used
wait_progress used
[ "$(node_status checked-a .verify.checked_bytes)" = "$before" ] ||
  fail 'the verify runs beside the resyncs'
"$DUETCTL" verify --stop checked
wait_for 30 '[ "$(node_status checked-a .verify.active)" = false ]'

echo 'A node that cannot use the queue resyncs without it.'
outdate apart 4M "$random" "$dir/missing/queue"
start apart-b
wait_for 30 'is_insync apart-a'
wait_for 30 "grep 'cannot use resync-queue=.*No such file' '$dir/apart-a.log'"

echo 'A stopped node loses its place, and gets it back.'
kill_node used-a STOP
wait_progress two
kill_node used-a CONT
wait_queue 'used one' 'two three'

echo 'A killed node loses its place, and so does one whose peer hangs.'
kill_node one-a
wait_queue 'used two' three
kill_node used-b STOP
wait_progress three

echo 'The unit gives each node the queue, unless VOLUME.conf names another.'
ln -s "$DUETCTL" "$dir/duet-start"
queues ()
{
  DUET_RESYNC_QUEUE=$1 "$dir/duet-start" --print node one |
    grep -o 'resync-queue=[^ ]*' || true
}
[ "$(queues /run/host)" = resync-queue=/run/host ] || fail 'no queue'
[ -z "$(queues '')" ] || fail 'an empty name counts as a queue'
echo resync-queue=/run/other >> "$dir/conf/one.conf"
[ "$(queues /run/host)" = resync-queue=/run/other ] || fail 'the wrong queue'
