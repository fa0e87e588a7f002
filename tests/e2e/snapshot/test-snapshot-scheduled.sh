#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Scheduled snapshots give way to guests, the oldest first, and before the disk
# is full.  The snapshots of users stay.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh

SIZE=32M
hour=scheduled.2026-03-01T

# schedule HOUR: "duetctl snapshot create" refuses such a name.
schedule ()
{
  /usr/bin/python3 -c "
import json, socket
node = socket.socket(socket.AF_UNIX)
node.connect('$dir/a.ctl')
node.sendall(json.dumps({'command': 'snapshot', 'do': 'create',
                         'name': '$hour$1:00:00Z'}).encode() + b'\\n')
answer = json.loads(node.makefile().readline())
assert 'error' not in answer, answer"
}

# both_have HOUR...: and the snapshot of the user.
both_have ()
{
  local wanted=('monday kept') one
  for one; do
    wanted+=("$hour$one:00:00Z kept")
  done
  has_snapshots a "${wanted[@]}"
  has_snapshots b "${wanted[@]}"
}

for name in a b; do
  mount_disk "$name" 80M
  start_node "$name" file="$dir/$name/img"
done
start_proxy state="$dir/proxy.state"
fill "$proxy_uri" a 0 4
wait_insync
snapshot a create monday
fill "$proxy_uri" b 0 4
for one in 10 11 12 13; do
  schedule $one
  fill "$proxy_uri" "${one:1}" 0 4
done
both_have 10 11 12 13
[ "$(node_status b .snapshots.gave_way)" = 0 ] || fail 'some have given way'

echo 'Another volume takes the room on one host'
fallocate -l "$(($(free_kib b) - (2 << 10)))K" "$dir/b/junk"
both_have 11 12 13
wait_for 30 '[ "$(node_status b .snapshots.gave_way)" != 0 ]'
sleep 3
both_have 11 12 13

echo 'The guest needs more than is free, all at once'
nbdsh "$proxy_uri" "h.pwrite(b'f' * (15 << 20), 16 << 20)"
both_have
for name in a b; do
  is_insync "$name" || fail "the copy of $name has failed"
  snapshot_contains "$name" monday 0 aaaa
done
cmp "$dir/a/img" "$dir/b/img"
