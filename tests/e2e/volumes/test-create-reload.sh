#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# A new volume does not wait for a reload of systemd.  One follows for all
# volumes of a minute, so that "systemctl isolate" keeps their units.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/power-functions.sh

count_reloads ()
{
  on_machine beta journalctl -q -b _PID=1 | grep -cE 'Reloading\.+$' || true
}

is_wanted ()
{
  on_machine beta systemctl show -P Wants multi-user.target |
    grep -qF "duet@$1.service"
}

start_hosts peer-via=ssh clients=one durability=flush same-host=socket
before=$(count_reloads) began=$SECONDS
for name in vm1 vm2 vm3 vm4; do
  succeeds alpha create $name 8M
done
allowed=$(((SECONDS - began) / 60 + 1))
wait_for 40 'is_wanted vm4' || fail 'systemd does not know the new links'
reloads=$(($(count_reloads) - before))
((reloads >= 1 && reloads <= allowed + 1)) || fail "$reloads reloads"

node_pid=$(on_machine beta systemctl show -P MainPID duet@vm4)
on_machine beta systemctl isolate multi-user.target
[ "$(on_machine beta systemctl show -P MainPID duet@vm4)" = "$node_pid" ] ||
  fail 'isolate has stopped the node'
if on_machine beta journalctl -q -b -p warning | grep duet-reload; then
  fail 'the reload has logged a problem'
fi
