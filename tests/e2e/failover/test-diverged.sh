#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two copies that plain clients have written apart from each other are found
# out when the nodes meet: named, no data flows, and each goes on serving what
# it served.  They are one again when one of them is emptied: it is filled from
# the other, which serves all the time.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes takeover=any
choose_primary a
kill_node b
nbdsh "$(node_uri a)" 'h.pwrite(b"a" * 8192, 0)'
wait_state a solo
kill_node a
start_node b takeover=any
nbdsh "$(node_uri b)" 'h.pwrite(b"b" * 8192, 4096)'
wait_state b solo
start_node a takeover=any
wait_state a diverged
wait_state b diverged
node_status a .reason | grep -q 'written independently' ||
  fail "$(node_status a)"

nbdsh "$(node_uri b)" '
assert h.pread(12288, 0) == bytes(4096) + b"b" * 8192
h.pwrite(b"B" * 512, 4096)'
nbdsh "$(node_uri a)" 'assert h.pread(12288, 0) == b"a" * 8192 + bytes(4096)'
[ "$(node_state b)" = diverged ] || fail "b is $(node_state b)"

stop_node b
rm "$dir/b.img" "$dir/b.img.duet"
nbdsh "$(node_uri a)" 'h.pwrite(b"c" * 512, 100000)'
start_node b takeover=any
wait_insync
wait_state a primary
nbdsh "$(node_uri a)" '
assert h.pread(12288, 0) == b"a" * 8192 + bytes(4096)
assert h.pread(512, 100000) == b"c" * 512'
identical
