#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Snapshots are created on either node while a client writes and the nodes are
# killed in turn.  Each snapshot is a point-in-time image of the volume, and is
# equal on both nodes.  The backup serves snapshots, although it refuses clients
# of the volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

LOCAL=${LOCAL:+with-port} # the proxy reads snapshots

require_command nbdcopy qemu-img
SIZE=16M
blocks=1024
rounds=$(short_or_long 2 9)
kill_every=$(short_or_long 1 3)

# Writes one block at a time.  Each block is filled with the write's number.
write_numbers ()
{
  nbdsh "$proxy_uri" "
i = 0
while not os.path.exists('$dir/enough'):
    i += 1
    h.pwrite(i.to_bytes(8, 'little') * 512, i * 37 % $blocks * 4096)
    time.sleep($(short_or_long 0.002 0))"
}

# one_moment FILE: FILE must have all writes up to some number, and none after.
one_moment ()
{
  /usr/bin/python3 - "$1" << END
import sys
data = open(sys.argv[1], 'rb').read()
last = [int.from_bytes(data[b * 4096:b * 4096 + 8], 'little')
        for b in range($blocks)]
newest = max(last)
for b in range($blocks):
    assert data[b * 4096:b * 4096 + 4096] == \
        last[b].to_bytes(8, 'little') * 512, ('torn', b)
for i in range(max(1, newest - $blocks + 1), newest + 1):
    assert last[i * 37 % $blocks] == i, (i, newest, last[i * 37 % $blocks])
END
}

make_one ()
{
  local nodes=(a b)
  ctl "${nodes[RANDOM % 2]}" snapshot create "$1"
}

start_node a
start_node b
start_proxy state="$dir/proxy.state"
write_numbers &
writer=$!
tracked+=("$writer")
names=()
for round in $(seq "$rounds"); do
  wait_insync
  wait_for 30 "make_one s$round || grep -q already '$dir/says'" ||
    fail "$(cat "$dir/says")"
  names+=("s$round")
  [ $((round % kill_every)) = 0 ] || continue
  wait_primary
  victim=$second
  [ "$round" != $((2 * kill_every)) ] || victim=$first
  kill_node "$victim"
  wait_for 30 "ctl $(peer_of "$victim") snapshot create alone$round" ||
    fail "$(cat "$dir/says")"
  grep -q 'was created' "$dir/says"
  names+=("alone$round")
  start_node "$victim"
done
is_alive "$writer" || fail 'the client got an error'
nbdcopy "nbd+unix:///snapshot/s1?socket=$dir/proxy.sock" "$dir/s1.proxy"
one_moment "$dir/s1.proxy"
touch "$dir/enough"
wait "$writer"
wait_insync

# This includes the snapshots that were created while a node was down.
wait_for 30 '"$DUETCTL" -s "$dir/a.ctl" snapshot list --json |
             jq -e "all (.snapshots[]; .here and .peer != null)" > /dev/null' ||
  fail "$("$DUETCTL" -s "$dir/a.ctl" snapshot list)"
for name in "${names[@]}"; do
  for node in a b; do
    nbdcopy "$(node_uri $node)/snapshot/$name" "$dir/$name.$node"
  done
  one_moment "$dir/$name.a"
  cmp "$dir/$name.a" "$dir/$name.b" || fail "$name differs"
done

# The backup refuses clients of the volume itself.  Snapshots are read-only.
wait_primary
! nbdinfo "$(node_uri "$second")" > "$dir/says" 2>&1 ||
  fail 'the backup serves the volume'
qemu-img convert -O qcow2 "$(node_uri "$second")/snapshot/s2" "$dir/s2.qcow2"
qemu-img compare "$dir/s2.qcow2" "$dir/s2.$second"
! nbdsh "$(node_uri "$second")/snapshot/s2" \
  'h.set_strict_mode(0); h.pwrite(b"x", 0)' 2> "$dir/says" ||
  fail 'a snapshot was written'
grep -q 'not permitted' "$dir/says" || fail "$(cat "$dir/says")"

# Deleting a snapshot on one node removes its files on both nodes.
for name in $("$DUETCTL" -s "$dir/a.ctl" snapshot list --json |
              jq -r '.snapshots[].name'); do
  ctl "$first" snapshot delete "$name" || fail "$(cat "$dir/says")"
done
wait_for 10 '[ "$(ls "$dir/a.img.snapshots" "$dir/b.img.snapshots" |
                  grep -c old)" = 0 ]' || fail 'snapshot files remain'
identical
