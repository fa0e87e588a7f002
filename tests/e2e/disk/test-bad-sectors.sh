#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A few unreadable sectors do not make a copy fail: the node reads the block
# from its peer and rewrites it.  If neither copy has the block, reading it is
# an error on both nodes until a client overwrites it.  The status and the log
# report such blocks.  A resync skips them and copies the rest.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

CACHE= # the preloaded library cannot fail a read of io_uring

# lose NAME BLOCK...: the disk of NAME cannot read these blocks.
lose ()
{
  local name=$1 block
  mkdir -p "$dir/$name.img.bad"
  for block in "${@:2}"; do
    touch "$dir/$name.img.bad/$block"
  done
}

# left NAME: lists the blocks that the disk of NAME still cannot read.
left ()
{
  find "$dir/$1.img.bad" -type f -printf '%f ' 2> /dev/null
}

# expect_ranges NAME JSON: waits until NAME reports these unreadable ranges.
expect_ranges ()
{
  local ranges='.unreadable.ranges | @text'
  wait_for 10 "[ \"\$(node_status $1 '$ranges')\" = '$2' ]" ||
    fail "$1 reports $(node_status "$1" .unreadable), not $2"
}

# client CODE: runs CODE in nbdsh on the volume.  In CODE, `data` is the
# expected content, and fails (OFFSET, LENGTH) is true if that read returns EIO.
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
start_fragile_proxy state="$dir/proxy.state"
wait_insync
client 'h.pwrite (data, 0)'
wait_primary
generation=$(node_status "$first" .generation.epoch)

# --- the other copy has the block

# Aligned and unaligned reads, of one bad block and of several.
lose "$first" 3 10 11 12 500
client 'assert h.pread (100, 3 * 4096 + 50) == data[3 * 4096 + 50:][:100]
assert h.pread (20000, 9 * 4096 + 1) == data[9 * 4096 + 1:][:20000]
assert h.pread (1 << 20, 1 << 20) == data[1 << 20:2 << 20]' ||
  fail 'the client saw an error'
[ -z "$(left "$first")" ] || fail "not rewritten: $(left "$first")"
grep -q '12288 bytes at 40960 could not be read here: they were read from' \
  "$dir/$first.log" || fail "$(cat "$dir/$first.log")"
[ "$(node_status "$first" .unreadable.rewritten_blocks)" = 5 ] ||
  fail "$(node_status "$first" .unreadable)"
expect_ranges "$first" '[]'

# Write part of a bad block.  The disk must read the block for such a write.
lose "$first" 20
lose "$second" 21
client 'for block in 20, 21:
    at = block * 4096 + 512
    h.pwrite (b"x" * 512, at)
    data = data[:at] + b"x" * 512 + data[at + 512:]
assert h.pread (4 << 20, 0) == data[:4 << 20]
open ("'"$dir"'/data", "wb").write (data)' || fail 'the client saw an error'

# The backup does not read in normal operation, but duetctl verify makes it
# read.  An unreadable block is repaired and does not count as a difference.
lose "$first" 100
lose "$second" 101 102 1000
ctl "$first" verify || fail "$(cat "$dir/says")"
wait_for 10 '[ -z "$(left a)$(left b)" ]' || fail "$(left a), $(left b)"
wait_insync
expect_ranges "$second" '[]'
identical
[ "$(node_status "$first" .generation.epoch)" = "$generation" ] ||
  fail 'the generation changed: a copy was dropped'

# --- neither copy has the block

lose "$first" 300
lose "$second" 300
client 'assert fails (300 * 4096, 1)
assert h.pread (4096, 301 * 4096) == data[301 * 4096:][:4096]'
wait_insync
expect_ranges "$first" '[[1228800,4096]]'
client 'h.pwrite (data[300 * 4096:][:4096], 300 * 4096)'
expect_ranges "$first" '[]'
expect_ranges "$second" '[]'

# The second node gets a new disk, while the first has two unreadable ranges.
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

# The new disk can read these ranges, but they hold no valid data.  Reads must
# still fail there after a restart and after a takeover.  A partial write makes
# only the written bytes readable.
stop_node "$second"
start_fragile_node "$second"
wait_insync
kill_node "$first"
client 'assert fails (400 * 4096, 4096)
h.pwrite (b"y" * 512, 400 * 4096 + 512)
assert h.pread (512, 400 * 4096 + 512) == b"y" * 512
assert fails (400 * 4096, 512) and fails (400 * 4096 + 1024, 1)'
expect_ranges "$second" '[[1638400,512],[1639424,7168],[6963200,4096]]'

# Overwriting the ranges clears the errors.
client 'h.pwrite (data, 0)'
expect_ranges "$second" '[]'
start_fragile_node "$first"
wait_insync
expect_ranges "$first" '[]'
client 'assert h.pread (8 << 20, 0) == data'
identical
