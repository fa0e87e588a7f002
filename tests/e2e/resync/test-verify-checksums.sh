#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A verify repairs the blocks that fail their checksum on one node.  If no copy
# is good, it lists them, and their bytes stay until --accept makes them valid.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# damage NODE BLOCK BYTE: the disk changes the first byte of BLOCK.
damage ()
{
  printf %s "$3" |
    dd of="$dir/$1.img" bs=4096 seek="$2" conv=notrunc status=none
}

# verify_gives STATUS CONDITION OPTION...: jq checks the result of node a.
verify_gives ()
{
  local status=0
  ctl a verify --json "${@:3}" || status=$?
  [ "$status" = "$1" ] || fail "status $status: $(cat "$dir/says")"
  jq -e "$2" "$dir/says" > /dev/null || fail "$(cat "$dir/says")"
}

# reads NODE BLOCK BYTE: the block begins with BYTE; "" stands for an I/O error.
reads ()
{
  nbdsh "$(node_uri "$1")" "
try:
    first = h.pread (4096, $2 * 4096)[:1]
except nbd.Error as error:
    assert error.errno == 'EIO', error
    first = b''
assert first == b'$3', first" || fail "block $2 of $1"
}

stored () { dd if="$dir/$1.img" bs=1 skip=$(($2 * 4096)) count=1 status=none; }
said () { grep -q -- "$1" "$dir/says" || fail "$(cat "$dir/says")"; }

start_nodes checksums=yes
choose_primary a
nbdsh "$(node_uri a)" 'h.pwrite (b"g" * (8 << 20), 0); h.flush ()'

echo 'damage on either node is repaired'
damage a 100 x
damage b 101 y
damage b 1500 y
verify_gives 0 '.repaired_blocks == 3 and .different_blocks == 0 and
  .lost == [] and (.one_copy | not)'
identical
[ "$(stored a 100)$(stored a 101)" = gg ] || fail 'the damage has won'
damage a 200 x
ctl a verify || fail "$(cat "$dir/says")"
said '^1 damaged block was repaired from the other copy'
verify_gives 0 '.repaired_blocks == 0'

echo 'both copies of a block are damaged'
damage a 300 x
damage b 300 y
reads a 300 ''
verify_gives 5 ".lost == [[$((300 * 4096)), 4096]] and .lost_blocks == 1 and
  .repaired_blocks == 0 and .different_blocks == 0"
! ctl a verify || fail 'a block without a good copy is no failure'
said "^no good copy: 4096 bytes at $((300 * 4096))\$"
said 'duetctl verify --accept'
[ "$(stored a 300)$(stored b 300)" = xy ] || fail 'the bytes were not kept'
damage a 301 x
verify_gives 0 '.accepted_blocks == 1 and .repaired_blocks == 1 and
  .lost == []' --accept
reads a 300 x
reads a 301 g
identical
verify_gives 0 '.repaired_blocks == 0 and .accepted_blocks == 0'
for name in a b; do
  wait_for 10 '[ "$(node_status $name .healthy)" = true ]' ||
    fail "$(node_status $name)"
done

echo 'one copy'
ctl a pause || fail "$(cat "$dir/says")"
wait_state a solo
damage a 400 x
damage a 1600 x
verify_gives 5 '.one_copy and .lost_blocks == 2'
reads a 400 ''
ctl a resume || fail "$(cat "$dir/says")"
wait_insync
verify_gives 0 '.lost == [] and .different_blocks == 0'
reads a 400 g

echo 'a block is accepted while the peer is away'
ctl a pause || fail "$(cat "$dir/says")"
wait_state a solo
nbdsh "$(node_uri a)" 'h.pwrite (b"n" * 4096, 500 * 4096); h.flush ()'
damage a 500 x
damage a 600 x
verify_gives 0 '.one_copy and .accepted_blocks == 2 and .lost == []' --accept
reads a 500 x
ctl a resume || fail "$(cat "$dir/says")"
wait_insync
verify_gives 0 '.lost == [] and .different_blocks == 0'
identical
