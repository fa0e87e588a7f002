#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# The folder of a pool is deleted under the node with the last current copy.
# The node's sandbox cannot create it.  duetctl refuses to restart the node,
# and the monitor gives it a new folder, where it saves its files.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/power-functions.sh

status_is ()
{
  duetctl_at alpha status vm1 --json || true
  jq -e "$1" "$dir/says" > /dev/null
}

node_pid ()
{
  on_machine alpha systemctl show -P MainPID duet@vm1
}

start_hosts peer-via=ssh clients=one durability=flush same-host=socket
for name in alpha beta; do
  on_machine $name systemctl stop duet-monitor.timer
  mount_pool $name /srv/fast 128
done
succeeds alpha pool add fast /srv/fast
succeeds alpha create vm1 16M --pool=fast
use vm1 'write -P 1 0 1M'
on_machine beta systemctl stop duet@vm1
use vm1 'write -P 2 0 1M'
before=$(node_pid)

on_machine alpha rm -r /srv/fast/duet
wait_for 30 'status_is ".warnings | any(test(\"write to its folder\"))"' ||
  fail "$(cat "$dir/says")"
refused_at 1 'may have its last copy open' alpha restart vm1
refused_at 1 'may have its only current copy' alpha pool replace fast
use vm1 'write -P 3 1M 1M'

duetctl_at alpha monitor || true
wait_for 30 'status_is ".missing_file == null"' || fail "$(cat "$dir/says")"
[ "$(node_pid)" = "$before" ] || fail 'the node was restarted'
on_machine alpha systemctl kill --signal=KILL duet@vm1
on_machine beta systemctl start duet@vm1
succeeds alpha wait insync vm1 --timeout=60
use vm1 'read -P 2 0 1M'
use vm1 'read -P 3 1M 1M'
