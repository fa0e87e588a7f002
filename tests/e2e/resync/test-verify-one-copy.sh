#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node that serves alone verifies its own copy.  That finds bad sectors also
# without checksums, skips holes, and does not count as a comparison.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh

said () { grep -q -- "$1" "$dir/says" || fail "$(cat "$dir/says")"; }

# slow_verify: starts a verify that lasts until something ends it.
slow_verify ()
{
  "$DUETCTL" -s "$dir/a.ctl" verify --rate=64k > "$dir/slow" 2>&1 &
  slow=$!
  tracked+=("$slow")
  wait_for 20 '[ "$(node_status a ".verify.active and
    .verify.checked_bytes > 0")" = true ]' || fail "$(node_status a)"
}

# ends_with PART
ends_with ()
{
  local status=0
  wait "$slow" || status=$?
  [ "$status" = 1 ] || fail "status $status: $(cat "$dir/slow")"
  grep -q -- "$1" "$dir/slow" || fail "$(cat "$dir/slow")"
}

start_nodes checksums=no
choose_primary a
nbdsh "$(node_uri a)" 'h.pwrite (b"g" * (32 << 20), 0); h.flush ()'
printf x | dd of="$dir/b.img" bs=1M seek=5 conv=notrunc status=none
! ctl a verify || fail 'no difference was found'
compared=$(node_status a .compared)

echo 'the result of the last comparison stays'
ctl a pause || fail "$(cat "$dir/says")"
wait_state a solo
ctl a verify || fail "$(cat "$dir/says")"
said '^64 MiB checked: .*nothing was compared'
[ "$(node_status a .compared)" = "$compared" ] || fail "$(node_status a)"
ctl_refused 'only while both nodes are in sync' b verify

echo '--stop and the return of the peer end it'
slow_verify
ctl a verify --stop || fail "$(cat "$dir/says")"
ends_with 'verify --stop was used'
slow_verify
ctl a resume || fail "$(cat "$dir/says")"
ends_with 'no longer serves alone'
wait_insync
stop_node b
stop_node a

echo 'a large volume without a peer has a bad sector'
rm -r "$dir"/a.img*
mkdir "$dir/a.img.bad"
start_fragile_node a peer=none checksums=no size=500G
nbdsh "$(node_uri a)" 'h.pwrite (b"g" * (1 << 20), 300 << 30); h.flush ()'
touch "$dir/a.img.bad/$((300 << 18))"
ctl a verify || [ $? = 5 ] || fail "$(cat "$dir/says")"
said "^no good copy: 4096 bytes at $((300 << 30))\$"
said '^500 GiB checked'
ctl a verify --accept || fail "$(cat "$dir/says")"
said '^1 damaged block was accepted'
nbdsh "$(node_uri a)" 'assert h.pread (4097, 300 << 30) == bytes (4096) + b"g"'
[ "$(node_status a .compared.time)" = null ] || fail "$(node_status a)"
