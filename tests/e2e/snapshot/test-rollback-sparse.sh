#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A rollback and a backup of a large, nearly empty volume skip its holes, even
# without a list of changes.  If no snapshot can be created to undo a rollback,
# the rollback is refused.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

require_command qemu-img qemu-nbd
SIZE=1T
far=$((900 << 30))

rollback ()
{
  ctl "$1" snapshot rollback old --from="$(node_uri a)" --from="$(node_uri b)"
}

# change NODE: overwrites data, discards data, and fills holes.
change ()
{
  nbdsh "$(node_uri "$1")" "
h.pwrite(b'n' * 100000, 5)
h.trim(1048576, $far)
h.pwrite(b'n' * 100000, $far * 10 // 9)"
}

is_old ()
{
  nbdsh "$(node_uri "$1")" "
assert h.get_size() == 1 << 40
assert h.pread(2097152, 0) == b'o' * 1048576 + bytes(1048576)
assert h.pread(2097152, $far) == b'o' * 1048576 + bytes(1048576)
assert h.pread(100000, $far * 10 // 9) == bytes(100000)"
}

start_nodes
choose_primary a
nbdsh "$(node_uri a)" "for at in 0, $far: h.pwrite(b'o' * 1048576, at)"
ctl a snapshot create old || fail "$(cat "$dir/says")"
ctl a backup old "$dir/old.qcow2" --from="$(node_uri a)" ||
  fail "$(cat "$dir/says")"

change a
ctl a resize 2T || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" "h.pwrite(b'g' * 4096, 2 * $far)"
ctl a snapshot create grown || fail "$(cat "$dir/says")"
ctl a backup grown "$dir/grown.qcow2" --since=old --from="$(node_uri a)" ||
  fail "$(cat "$dir/says")"
[ "$(du -m "$dir/grown.qcow2" | cut -f 1)" -le 4 ] ||
  fail "$(du -m "$dir/grown.qcow2")"
qemu-img compare -q -f qcow2 -F raw "$dir/grown.qcow2" \
  "$(node_uri a)/snapshot/grown" || fail 'the backup differs from the snapshot'
rollback a || fail "$(cat "$dir/says")"
is_old a
ctl a resize 2T || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" "assert h.pread(4096, 2 * $far) == bytes(4096)"

# The same with a node that reports no changes, like a node that has lost the
# snapshot.  A relay on its control socket refuses that query.
change a
python3 -c "
import os, socket
server = socket.socket(socket.AF_UNIX)
server.bind('$dir/relay.new')
server.listen()
os.rename('$dir/relay.new', '$dir/relay.ctl')
while True:
    with server.accept()[0] as client, socket.socket(socket.AF_UNIX) as node:
        request = client.makefile('rb').readline()
        if b'\"from\":\"old\"' in request:
            client.sendall(b'{\"error\": \"the list is lost\"}\n')
            continue
        node.connect('$dir/a.ctl')
        node.sendall(request)
        client.sendall(node.makefile('rb').readline())" &
tracked+=($!)
wait_for 10 "[ -S '$dir/relay.ctl' ]"
rollback relay || fail "$(cat "$dir/says")"
grep -q 'comparing the whole volume' "$dir/says" || fail "$(cat "$dir/says")"
is_old a

change a
create_many a number "$(node_status a .snapshots.count)" 255
! rollback a || fail 'rolled back without a snapshot to undo it'
grep -q 'delete some' "$dir/says" && grep -q 'is unchanged' "$dir/says" ||
  fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'assert h.pread(1, 5) == b"n"'
ctl a snapshot delete grown || fail "$(cat "$dir/says")"
rollback a || fail "$(cat "$dir/says")"
is_old a
