#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node returns and receives a snapshot that it has missed.  Until then, the
# status and the metrics of both nodes report that the snapshot has one copy,
# and duetctl wait --snapshots waits, although the volume is in sync.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
require_command curl

# Only the snapshot has data, so the volume's resync is short at any rate.
start_node a "$(http_of a)" resync-rate=1M
start_node b
wait_insync
choose_primary a
start_proxy
# Only a proxy that has been served can fail over.
nbdsh "$proxy_uri" 'h.pread (1, 0)'
kill_node b
nbdsh "$proxy_uri" 'h.pwrite (os.urandom (32 << 20), 0)
h.pwrite (os.urandom (32 << 20), 32 << 20)'
ctl a snapshot create monday || fail "$(cat "$dir/says")"
nbdsh "$proxy_uri" 'h.zero (64 << 20, 0)'
ctl a status
grep -q '^one copy  *snapshot monday' "$dir/says" || fail "$(cat "$dir/says")"

start_node b "$(http_of b)" resync-rate=1M
wait_insync
wait_for 20 '[ "$(node_status b .snapshots.receiving)" = monday ]'
ctl b status
grep -q '^receiving  *snapshot monday' "$dir/says" || fail "$(cat "$dir/says")"
for node in a b; do
  ctl $node status
  grep -q '^warning .*monday' "$dir/says" || fail "$(cat "$dir/says")"
  [ "$(node_status $node .snapshots.one_copy_names)" = monday ] ||
    fail "$(node_status $node .snapshots)"
  [ "$(metric $node duet_snapshots_one_copy)" = 1 ] || fail "metric of $node"
  grep -q '^problem .*with one copy' "$dir/says" || fail "$(cat "$dir/says")"
  [ "$(metric $node duet_problems)" = 1 ] || fail "problems of $node"
  ctl $node wait insync --timeout=10 || fail "$(cat "$dir/says")"
  status=0
  ctl $node wait insync --snapshots --timeout=0.1 || status=$?
  [ $status = 4 ] && grep -q 'with one copy: monday' "$dir/says" ||
    fail "status $status: $(cat "$dir/says")"
done

# Restart both nodes without the limit.
kill_nodes
for node in a b; do
  start_node $node "$(http_of $node)"
done
nbdsh "$proxy_uri" 'h.pread (1, 0)'
for node in a b; do
  ctl $node wait insync --snapshots --timeout=60 || fail "$(cat "$dir/says")"
  [ "$(metric $node duet_snapshots_one_copy)" = 0 ] || fail "metric of $node"
done
ctl b snapshot list --json
jq -e '.snapshots[0] | .here and .state == "kept"' "$dir/says" > /dev/null ||
  fail "$(cat "$dir/says")"
