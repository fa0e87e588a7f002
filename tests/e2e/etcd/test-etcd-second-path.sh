#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With arbiter=etcd and two cables, no node takes over or goes on alone when the
# first cable is pulled, or when the link returns to it.
# shellcheck source=tests/e2e/lib/paths-functions.sh
. "$(dirname "$0")/../lib/paths-functions.sh"
require_command etcd curl

lay_cables
# etcd has an address of its own, which b reaches by the second cable.
ip addr add 10.9.3.1/32 dev lo
there ip route add 10.9.3.1 via 10.9.2.1
url=http://10.9.3.1:2379
etcd --data-dir="$dir/etcd" --{listen,advertise}-client-urls=$url \
  > "$dir/etcd.out" 2>&1 &
tracked+=("$!")
wait_for 30 "curl --noproxy '*' -fs $url/health" || fail 'etcd does not start'

write_conf insecure=yes arbiter=etcd etcd=$url clients=one
start_configured_node a
start_configured_node b
start_writing_to_b

pull_cable 1
wait_paths 'down up*'
wait_proxy_path 2
check_no_failover

plug_cable 1
wait_paths 'up* up'
wait_proxy_path 1
check_no_failover
stop_writer
verify_both
