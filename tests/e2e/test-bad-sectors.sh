#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Single sectors that cannot be read cost no copy: each node reads the block
# from the other one and writes it anew.  What no copy can give is an error at
# both nodes, named in status, log and metrics, until it is written, and the
# rest of a resync is done.
. "$(dirname "$0")/functions.sh"
. tests/e2e/volume-functions.sh
. tests/e2e/writer-functions.sh

# lose NAME BLOCK...: the disk of NAME cannot read these blocks.
lose ()
{
  local name=$1 block
  mkdir -p "$dir/$name.img.bad"
  for block in "${@:2}"; do
    touch "$dir/$name.img.bad/$block"
  done
}

# left NAME: blocks that its disk cannot read.
left ()
{
  find "$dir/$1.img.bad" -type f -printf '%f ' 2> /dev/null
}

# expect_ranges NAME JSON: what its status calls unreadable.
expect_ranges ()
{
  local ranges='.unreadable.ranges | @text'
  wait_for 10 "[ \"\$(node_status $1 '$ranges')\" = '$2' ]" ||
    fail "$1 names $(node_status "$1" .unreadable), not $2"
}

# client CODE: nbdsh on the volume, where data is what was written there and
# fails (OFFSET, LENGTH) tells whether reading that is an error.
client ()
{
  nbdsh "$proxy_uri" "
data = open ('$dir/data', 'rb').read ()
def fails (offset, length):
    try:
        h.pread (length, offset)
    except nbd.Error as error:
        return error.errnum == 5
    return False
$1"
}

head -c 8M /dev/urandom > "$dir/data"
start_fragile_node a
start_fragile_node b
start_proxy state="$dir/proxy.state"
wait_insync
client 'h.pwrite (data, 0)'
wait_primary
generation=$(node_status "$first" .generation.epoch)

# --- the other copy has it

# Reads that begin and end anywhere, of one bad block and of several.
lose "$first" 3 10 11 12 500
client 'assert h.pread (100, 3 * 4096 + 50) == data[3 * 4096 + 50:][:100]
assert h.pread (20000, 9 * 4096 + 1) == data[9 * 4096 + 1:][:20000]
assert h.pread (1 << 20, 1 << 20) == data[1 << 20:2 << 20]' ||
  fail 'the client has seen it'
[ -z "$(left "$first")" ] || fail "not written again: $(left "$first")"
grep -q '12288 bytes at 40960 could not be read here: they were read from' \
  "$dir/$first.log" || fail "$(cat "$dir/$first.log")"
[ "$(node_status "$first" .unreadable.rewritten_blocks)" = 5 ] ||
  fail "$(node_status "$first" .unreadable)"
expect_ranges "$first" '[]'

# A part of a block is written, which neither disk can do without reading it.
lose "$first" 20
lose "$second" 21
client 'for block in 20, 21:
    at = block * 4096 + 512
    h.pwrite (b"x" * 512, at)
    data = data[:at] + b"x" * 512 + data[at + 512:]
assert h.pread (4 << 20, 0) == data[:4 << 20]
open ("'"$dir"'/data", "wb").write (data)' || fail 'the client has seen it'

# The backup reads nothing in daily use; a comparison does, and finds no
# difference where a disk could not read.
lose "$first" 100
lose "$second" 101 102 1000
ctl "$first" verify || fail "$(cat "$dir/says")"
wait_for 10 '[ -z "$(left a)$(left b)" ]' || fail "$(left a), $(left b)"
wait_insync
expect_ranges "$second" '[]'
identical
[ "$(node_status "$first" .generation.epoch)" = "$generation" ] ||
  fail 'a copy was given up'

# --- no copy has it

lose "$first" 300
lose "$second" 300
client 'assert fails (300 * 4096, 1)
assert h.pread (4096, 301 * 4096) == data[301 * 4096:][:4096]'
wait_insync
expect_ranges "$first" '[[1228800,4096]]'
client 'h.pwrite (data[300 * 4096:][:4096], 300 * 4096)'
expect_ranges "$first" '[]'
expect_ranges "$second" '[]'

# The second node has a new disk, and the first one's has two bad places.
stop_node "$second"
client 'h.pwrite (data, 0)'
rm -r "$dir/$second.img"*
lose "$first" 400 401 1700
start_fragile_node "$second"
wait_insync
for name in "$first" "$second"; do
  expect_ranges "$name" '[[1638400,8192],[6963200,4096]]'
  grep -q ' 8192 bytes at 1638400 .* an error until they are written again' \
    "$dir/$name.log" || fail "$(cat "$dir/$name.log")"
  [ "$(node_status "$name" .healthy)" = false ] || fail "$name is healthy"
  ctl "$name" status
  grep -q '^unreadable  8192 bytes at 1638400' "$dir/says" ||
    fail "$(cat "$dir/says")"
  grep -q '^warning .*12 KiB of this copy cannot be read, the first 8192 ' \
    "$dir/says" || fail "$(cat "$dir/says")"
done
client 'assert fails (400 * 4096, 4096) and fails (1700 * 4096 + 4095, 1)
assert h.pread (1 << 20, 2 << 20) == data[2 << 20:3 << 20]'

# The new disk can be read there, and has nothing of the volume's: it is an
# error all the same, after a restart, when it serves, and in what lies beside a
# write.
stop_node "$second"
start_fragile_node "$second"
wait_insync
kill_node "$first"
client 'assert fails (400 * 4096, 4096)
h.pwrite (b"y" * 512, 400 * 4096 + 512)
assert h.pread (512, 400 * 4096 + 512) == b"y" * 512
assert fails (400 * 4096, 512) and fails (400 * 4096 + 1024, 1)'
expect_ranges "$second" '[[1638400,512],[1639424,7168],[6963200,4096]]'

# Written anew, all is well.
client 'h.pwrite (data, 0)'
expect_ranges "$second" '[]'
start_fragile_node "$first"
wait_insync
expect_ranges "$first" '[]'
client 'assert h.pread (8 << 20, 0) == data'
identical
