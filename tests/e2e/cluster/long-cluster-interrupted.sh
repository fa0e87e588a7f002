#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cluster finds its way out of an interrupted removal, and of a dead host
# without spare room.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma delta
succeeds alpha setup root@beta root@gamma root@delta --yes
succeeds alpha create data 8M --to=alpha,beta
succeeds alpha create other 8M --to=beta,gamma
does alpha data 'write -P 1 0 1M'
does alpha other 'write -P 1 0 1M'
is_on data alpha,beta
is_on other beta,gamma

echo 'All hosts lose their power during a removal'
# With these locks, the command stops before it restarts the first node.
on_machine alpha systemd-run -q flock /run/duetctl-data.lock \
  flock /run/duetctl-other.lock sleep infinity
on_machine gamma sh -c 'mkdir old
  cp -p /etc/duet/pair.conf /etc/duet/pair.*psk old'
on_machine alpha systemd-run -q -p StandardOutput=file:/run/removal \
  duetctl host remove delta --yes
removal=$(root_of alpha)/run/removal
wait_for 120 "grep -qs 'still restarting the nodes' $removal" ||
  fail "$(cat "$removal")"
# The new files have not reached gamma.
on_machine gamma sh -c 'cp -p old/* /etc/duet'
sync_disks gamma
cut_power alpha beta gamma delta
give_power beta
give_power gamma
succeeds beta wait serving data --timeout=120
does beta data 'read -P 1 0 1M'
does beta data 'write -P 2 0 1M'
is_on other beta,gamma
does gamma other 'read -P 1 0 1M'

echo 'No host has room for the copy of a dead host'
on_machine gamma sh -c 'cd /var/lib/duet
  fallocate -l $(($(df --output=avail . | tail -n 1) - 1000000))K filler'
succeeds beta host remove alpha --yes
said 'continue data with its current copy on beta'
give_power delta
succeeds delta teardown --peer-via=none --yes
succeeds beta host add root@delta --yes
is_on data beta,delta
does delta data 'read -P 2 0 1M'
