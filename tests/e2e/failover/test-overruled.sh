#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What happens after a fork with clients=one.  Each host has a node and a
# proxy.  A stopped node and proxy stand for a host that cannot be reached.
#
# An idle proxy makes no node serve alone.  A copy that was only read is given
# up.  A copy that take --fence has overruled stays diverged, or gets a resync
# with overruled=resync.  The proxy of the losing host then works again, but
# programs that have used the lost data fail.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

LOCAL=${LOCAL:+with-port} # a proxy reads a snapshot

uri () { echo "nbd+unix:///${2:-}?socket=$dir/proxy-$1.sock"; }

stop_proxy ()
{
  [ ! -S "$dir/proxy-$1.sock" ] || stop_nbdkit "proxy-$1"
  rm -f "$dir/proxy-$1.sock"
}

# proxy HOST NODE...: starts the proxy of HOST, or starts it again.
proxy ()
{
  local node nodes=()
  for node in "${@:2}"; do nodes+=(node="$(proxied_uri "$node")"); done
  stop_proxy "$1"
  start_duetproxy "proxy-$1" -U "$dir/proxy-$1.sock" "${nodes[@]}" \
    state="$dir/$1.state"
}

# claim HOST take|fence|release: what duetctl take and duetctl release send.
claim ()
{
  local answer
  answer=$(send_claim "$(uri "$1")" "$2")
  [[ $answer == *state=done* ]] || fail "claim $*: $answer"
}

writes () { nbdsh "$(uri "$1")" "h.pwrite(b'$2' * 4096, 4096); h.shutdown()"; }
reads ()
{
  nbdsh "$(uri "$1" "${3:-}")" \
    "assert h.pread(4096, 4096) == b'$2' * 4096; h.shutdown()" ||
    fail "wrong data: host $1 does not read $2"
}
start () { start_node "$1" clients=one "${@:2}"; }
snapshots_of ()
{
  "$DUETCTL" -s "$dir/$1.ctl" snapshot list --json | jq -r '.snapshots[].name'
}

# fence_b OLD NEW: the guest on host b writes OLD alone.  Host b is fenced, and
# the guest writes NEW on host a.  The node b is left stopped.
fence_b ()
{
  proxy b b a
  claim b take
  stop_proxy a
  stop_node a
  writes b "$1"
  [ "$(node_status b .written_alone)" = true ] || fail 'b has written alone'
  stop_proxy b
  stop_node b
  start a
  proxy a a b
  claim a fence
  writes a "$2"
  [ "$(node_status a .overrules)" = true ] || fail 'a overrules b'
}

# After release, a host that has never connected is served by one node.
start a
start b
wait_insync
proxy a a b
writes a 1
claim a release
stop_proxy a
stop_node a
proxy b b
wait_for 10 'grep -q "a proxy without clients" "$dir/proxy-b.log"' ||
  fail "$(cat "$dir/proxy-b.log")"
[ "$(node_state b)" = candidate ] || fail "an idle proxy made b $(node_state b)"
reads b 1
wait_state b solo
[ "$(node_status b .written_alone)" = false ] || fail 'b has only been read'

# Meanwhile, the other host writes alone.  No command is needed.
stop_node b
proxy a a
start a
writes a 2
start b
wait_insync
! grep -q diverged "$dir"/[ab].log || fail 'a copy without writes has diverged'
proxy b a b
reads b 2
identical

# Without the option, both copies are kept until the operator decides.  The
# program that has read the discarded copy must not go on with the other one.
fence_b 3 4
start b
wait_state b diverged
proxy b b a
nbdsh "$(uri b)" "
assert h.pread(4096, 4096) == b'3' * 4096
os.system('$DUETCTL -s $dir/b.ctl discard --yes') == 0 or sys.exit('discard')
try:
    sys.exit('wrong data: %r' % h.pread(1, 4096))
except nbd.Error:
    h.shutdown()" || fail 'a program outlives its discarded copy'
wait_insync
reads b 4
[ -z "$(snapshots_of b)" ] || fail "snapshots: $(snapshots_of b)"

# With the option, the pair heals, and a snapshot has the overruled state.
fence_b 5 6
start b overruled=resync
wait_insync
identical
[ "$(node_status a .overrules)" = false ] || fail 'a overrules a current copy'
name=$(snapshots_of b)
[[ $name = overruled.[0-9]*-[0-9]* ]] || fail "snapshots: $name"
wait_grep -F "snapshot \"$name\", until" "$dir/b.log" ||
  fail 'no log of the name'
stop_node b
start b overruled=resync
wait_insync
proxy b b a
reads b 6
reads b 5 "snapshot/$name"

# That snapshot is a problem until it is deleted.  A similar name is none.
is_reported ()
{
  [ "$(node_status b 'any(.problems[]; .kind == "overruled writes")')" = true ]
}
ctl a snapshot create overruled.20200101-000000
stop_node b
start b overruled=resync overruled-keep=1s
wait_insync
is_reported || fail "no problem: $(node_status b .problems)"
reads b 5 "snapshot/$name"
wait_for 20 "ctl b snapshot delete $name" || fail "$(cat "$dir/says")"
wait_for 20 '! is_reported' || fail "$(node_status b .problems)"
ctl a snapshot delete overruled.20200101-000000

b_waits ()
{
  wait_for 20 '[[ $(node_status b .reason) = *"no snapshot can keep"* ]]' ||
    fail "$(node_status b .reason)"
}

# get_stuck OLD NEW: b is overruled, and has no place for another snapshot.  It
# keeps its copy, and a continues.
get_stuck ()
{
  fence_b "$1" "$2"
  start b overruled=resync
  b_waits
  reads a "$2"
  [ "$(head -c 4097 "$dir/b.img" | tail -c 1)" = "$1" ] ||
    fail 'the overruled writes are gone'
}
for ((i = 0; i < 256; i++)); do
  ctl a snapshot create "full$i" || fail "$(cat "$dir/says")"
done
get_stuck x y
ctl b resume
b_waits
ctl b discard --yes || fail "$(cat "$dir/says")"
wait_insync
identical
! is_reported || fail 'discard has kept a snapshot'

get_stuck v w
ctl b snapshot delete full0 || fail "$(cat "$dir/says")"
ctl b resume
wait_insync
proxy b b a
reads b w
reads b v "snapshot/$(snapshots_of b | grep overruled)"

# If both hosts were fenced, neither copy is overwritten.
fence_b 7 8
stop_node a
start b overruled=resync
proxy b b
claim b fence
start a overruled=resync
wait_state a diverged
wait_state b diverged
reads b 7
