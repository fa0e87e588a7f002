#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With arbiter=etcd, a backup at a limit of tasks still takes over.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/limit-functions.sh
require_command etcd curl
SIZE=16M
LOCAL=yes
kept_threads=$((kept_threads + 1))

url=http://localhost:2379
etcd --data-dir="$dir/etcd" --{listen,advertise}-client-urls=$url \
  > "$dir/etcd.out" 2>&1 &
tracked+=("$!")
wait_for 30 "curl --noproxy '*' -fs $url/health" || fail 'etcd does not start'

for node in a b; do
  start_node $node arbiter=etcd etcd=$url durability=flush clients=one \
    local-socket="$dir/$node.local"
done
wait_insync
start_proxy
use_volume 1
wait_primary
limit_tasks a b proxy
kill_node "$first"
use_volume 2
wait_state "$second" solo
