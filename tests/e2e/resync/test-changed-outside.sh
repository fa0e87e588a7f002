#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# A node detects that its image was mounted or modified while it was stopped.
# It logs this, and gets the peer's data back before it counts as in sync.  A
# solo node serves the changed image and warns, but does not overwrite its peer.
# A crash alone does not cause a full comparison.  Neither does reading, moving
# or chmod of the image.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command mke2fs

said='while this node was stopped'

# notices NAME: prints how many outside changes NAME has logged.
notices ()
{
  grep -c "$said" "$dir/$1.log" || true
}

# expect_notices NAME COUNT [WORD]
expect_notices ()
{
  [ "$(notices "$1")" = "$2" ] ||
    fail "$1 has noticed $(notices "$1") changes, not $2: $(cat "$dir/$1.log")"
  [ $# -lt 3 ] || grep "$said" "$dir/$1.log" | tail -n 1 | grep -q "$3" ||
    fail "$(grep "$said" "$dir/$1.log")"
}

# change NAME: modifies the ext4 superblock as a mount does, and one other
# block.  The file keeps its modification time.
change ()
{
  touch -r "$dir/$1.img" "$dir/time"
  # The superblock may have random bytes, so a single one could stay the same.
  head -c 4 /dev/urandom |
    dd of="$dir/$1.img" bs=1 seek=$((1024 + 52)) conv=notrunc status=none
  printf 'outside' | dd of="$dir/$1.img" bs=1 seek=50000000 conv=notrunc \
    status=none
  touch -r "$dir/time" "$dir/$1.img"
}

truncate -s "$SIZE" "$dir/fs"
mke2fs -q -t ext4 -F "$dir/fs"
start_nodes
start_proxy
nbdcopy "$dir/fs" "$proxy_uri"
wait_insync

# Change the backup's image.  Then stop both nodes and change the primary's
# image.  In both cases, the peer's copy wins.
backup=$(peer_of "$(primary)")
stop_node "$backup"
change "$backup"
start_node "$backup"
wait_insync
identical
expect_notices "$backup" 1 'has changed'
[ "$(node_status "$backup" '.warnings | length')" = 0 ] ||
  wait_for 10 '[ "$(node_status "$backup" ".warnings | length")" = 0 ]' ||
  fail 'the warning stays when the copies are in sync'
first=$(peer_of "$backup")
stop_node "$first"
wait_state "$backup" solo
stop_nbdkit proxy
start_node "$first"
wait_insync
first=$(primary)
backup=$(peer_of "$first")
before=$(notices "$first")
stop_node "$backup"
stop_node "$first"
change "$first"
start_node "$first"
wait_for 20 'node_status "$first" .warnings | grep -q "$said"' ||
  fail "$(node_status "$first")"
start_node "$backup"
wait_insync
identical
cmp -n 4096 "$dir/fs" "$dir/a.img" || fail 'the outside change was not undone'
expect_notices "$first" $((before + 1)) 'has changed'

# The same, but the backup does not know the primary's write counter.  That also
# happens if it is stopped right after a resync.
first=$(primary)
backup=$(peer_of "$first")
stop_node "$backup"
stop_node "$first"
change "$first"
dd if=/dev/zero of="$dir/$backup.img.duet" bs=4096 seek=4 count=1 conv=notrunc \
  status=none
start_nodes
wait_insync
identical
cmp -n 4096 "$dir/fs" "$dir/a.img" || fail 'the changed copy has won'

# These are not changes: reading, chmod, and a copy that preserves the times.
a=$(notices a)
b=$(notices b)
stop_node "$backup"
cat "$dir/$backup.img" > /dev/null
chmod 640 "$dir/$backup.img"
start_node "$backup"
wait_insync
stop_node "$backup"
mkdir "$dir/copy"
cp -a "$dir/$backup.img" "$dir/$backup.img.duet" "$dir/copy"
mv "$dir/copy/"* "$dir"
start_node "$backup"
wait_insync

# Kill each node while a client writes, also to the superblock.  This must not
# count as an outside change.
start_proxy
for victim in "$first" "$backup"; do
  rm -f "$dir/enough"
  nbdsh "$proxy_uri" "
i = 0
while not os.path.exists ('$dir/enough'):
    h.pwrite (os.urandom (1024), 1024)
    h.pwrite (os.urandom (4096), i % 5000 * 8192)
    i += 1
    if i == 20:
        print ('writes', flush=True)" &> "$dir/writer" &
  writer=$!
  wait_for 20 '[ -s "$dir/writer" ]' || fail 'the client does not write'
  kill_node "$victim"
  start_node "$victim"
  wait_state "$victim" backup
  touch "$dir/enough"
  wait "$writer" || fail "$(cat "$dir/writer")"
  wait_insync
done
identical
expect_notices a "$a"
expect_notices b "$b"

# A node is killed, and then its image is changed.
kill_node "$backup"
change "$backup"
start_node "$backup"
wait_insync
identical
[ "$(($(notices a) + $(notices b)))" = $((a + b + 1)) ] ||
  fail 'a change after a crash is not noticed'

# Only the modification time shows that the image may have changed.  The node
# logs this and compares its copy with the peer's.  The change is in a hole,
# because the node may have a sample of any other block.
first=$(primary)
backup=$(peer_of "$first")
stop_node "$backup"
printf 'outside' | dd of="$dir/$backup.img" bs=1 seek=60000000 conv=notrunc \
  status=none
start_node "$backup"
wait_insync
identical
grep "$said" "$dir/$backup.log" | tail -n 1 | grep -q 'may have changed' ||
  fail "$(cat "$dir/$backup.log")"

# A solo node has the only up-to-date copy, so it serves the changed image.
stop_node "$backup"
nbdsh "$proxy_uri" 'h.pwrite (b"x" * 4096, 1 << 20)'
stop_node "$first"
change "$first"
start_node "$first"
wait_state "$first" solo
node_status "$first" .warnings | grep -q "has changed" ||
  fail "$(node_status "$first")"
nbdsh "$proxy_uri" 'assert h.pread (7, 50000000) == b"outside"'
# It has a write that its peer lacks.  But it overwrites the peer's unchanged
# copy only after a command.
start_node "$backup"
wait_state "$backup" diverged
! cmp -s -n 4096 "$dir/a.img" "$dir/b.img" || fail 'a copy was overwritten'
ctl "$backup" discard --yes || fail "$(cat "$dir/says")"
wait_insync
identical
nbdsh "$proxy_uri" 'assert h.pread (7, 50000000) == b"outside"'

# Only the modification time shows the change, so the primary serves alone.  No
# client writes, and the backup's copy wins when it returns.
first=$(primary)
backup=$(peer_of "$first")
stop_nbdkit proxy
stop_node "$backup"
stop_node "$first"
printf 'changed' | dd of="$dir/$first.img" bs=1 seek=61000000 conv=notrunc \
  status=none
start_node "$first" takeover=any
nbdsh "$(node_uri "$first")" 'assert h.pread (7, 61000000) == b"changed"'
start_node "$backup"
wait_insync
identical
cmp -n 7 -i 61000000:0 "$dir/a.img" /dev/zero || fail 'the changed copy has won'
