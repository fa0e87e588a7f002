#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# check and apply find a file that only root can read, before a node stops.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

node_pids ()
{
  on_machine alpha pgrep nbdkit
  on_machine beta pgrep nbdkit
}

start_blank_hosts alpha beta
succeeds alpha setup root@beta --yes
succeeds alpha create vm1 8M
before=$(node_pids)
on_machine alpha sed -i s/cache=none/cache=default/ /etc/duet/pair.conf

for place in alpha:pair.conf beta:vm1.conf beta:pair.nbd.psk; do
  host=${place%:*} file=/etc/duet/${place#*:}
  on_machine "$host" chown root:root "$file"
  refused_at 1 "duet cannot read $file" "$host" check vm1
  repair=$(grep -o 'chgrp .*' "$dir/says")
  ! duetctl_at alpha apply --yes || fail "$(cat "$dir/says")"
  said "duet cannot read $file"
  on_machine "$host" sh -ec "$repair"
done
[ "$(node_pids)" = "$before" ] || fail 'a node was restarted'
succeeds alpha apply --yes
succeeds alpha wait insync vm1 --timeout=60
