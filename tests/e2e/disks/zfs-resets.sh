#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On real ZFS, resets lose no acknowledged write, the nodes recognize their data
# after an export and import, and a node that was rolled back is resynced.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

mount_after_boot ()
{
  load_zfs
  import_rpool
}

# The node's write counter is saved about once per second, and a restored copy
# is recognized by that counter.
write_for_some_seconds ()
{
  start_writer seconds=4 depth=1
  wait "$writer" || fail "$(cat "$dir/writer.log")"
}

expect_all_data ()
{
  wait_insync
  "$WRITER" verify "$proxy_uri" "$dir/writer.state"
  identical
}

boot_disks
make_rpool
# The setup's datasets must not inherit this setting.
in_guest 'zfs set sync=disabled rpool'
make_file_systems 200M
start_pair
start_patient_proxy
resets_under_writes mount_after_boot

echo '--- export and import'
stop_pair
in_guest 'zpool export rpool'
import_rpool
start_pair
expect_all_data
expect_no_complaint

echo '--- zfs rollback below a stopped node'
in_guest 'zfs snapshot rpool/beta@stopped'
write_for_some_seconds
stop_node b
in_guest 'zfs rollback rpool/beta@stopped'
start_node b
expect_all_data

for role in primary backup; do
  echo "--- zfs rollback below the running $role"
  wait_primary
  node=$first
  [ $role = primary ] || node=$second
  dataset=rpool/${folder_of[$node]##*/}
  in_guest "zfs snapshot $dataset@$role"
  write_for_some_seconds
  in_guest "zfs rollback $dataset@$role"
  # A write must not hide the rollback from the node.
  [ $role = primary ] || client 'h.pwrite(b"new", 20 * MIB)'
  node_command "$node" wait failed --timeout=60
  [[ $(node_status "$node" .reason) = *'ZFS was rolled back'* ]] ||
    fail "$(node_status "$node" .reason)"
  "$WRITER" verify "$proxy_uri" "$dir/writer.state"
  in_guest "kill_nbdkit $node"
  start_node "$node"
  expect_all_data
done
stop_pair
stop_guest
