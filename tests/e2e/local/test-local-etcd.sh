#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The settings of Proxmox VE with a witness: local sockets, durability=flush,
# clients=one and arbiter=etcd.  A client's requests are linearizable while
# nodes are killed, cut off, or lose their power and their unflushed data.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

boot ()
{
  local name
  for name; do
    with_lossy_disk "$name" restart_node "$name"
  done
}

recover ()
{
  wait_answered "$pause"
  wait_insync 60
  wait_answered "$pause"
  wait_primary
}

make_network 1
start_etcd
node_args+=(clients=one insecure=yes durability=flush)
boot a b
wait_insync
at c1 start_proxy state="$dir/proxy.state"
start_load "$proxy_uri" connections=2 depth=4
recover

for fault in kill_node cut_power; do
  for role in first second; do
    "$fault" "${!role}"
    wait_answered "$pause"
    boot "${!role}"
    recover
  done
  "$fault" a
  "$fault" b
  boot a b
  recover
done
isolate "$first"
wait_state "$second" solo
wait_answered "$pause"
repair_network
recover

stop_loads
check_linear
identical
has_cut_unsynced_data || fail 'no power cut has dropped data'
