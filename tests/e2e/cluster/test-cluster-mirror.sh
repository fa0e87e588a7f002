#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The mirror of a cluster gets volumes that the sending host does not store.  A
# moved copy keeps its lists of changes.  The volumes return while a host is
# down, also those that the receiving host does not store.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma delta
succeeds alpha setup beta gamma --yes
succeeds alpha create vm-1-disk-0 16M --to=alpha,beta
succeeds alpha create vm-1-disk-1 16M --to=beta,gamma
does alpha vm-1-disk-0 'write -P 1 0 4M'
does alpha vm-1-disk-1 'write -P 2 0 4M'
succeeds alpha create lost 4M --to=alpha,beta
# The timer of any host may send the last round, with that host's settings.
for host in alpha beta gamma; do
  echo resync-rate=7M >> "$(root_of $host)/etc/duet/lost.conf"
done
succeeds gamma mirror add offsite --to=delta
succeeds gamma mirror sync offsite
does alpha vm-1-disk-0 'write -P 3 0 64k'
succeeds gamma move vm-1-disk-0 --from=beta
succeeds gamma snapshot list vm-1-disk-0 --json
succeeds gamma snapshot changes "$(jq -r '.snapshots[-1].name' "$dir/says")" \
  -s /run/duet/vm-1-disk-0/control --json
jq -e '[.ranges[][1]] | add <= 65536' "$dir/says" || fail "$(cat "$dir/says")"
cut_power gamma
does alpha vm-1-disk-1 'write -P 4 0 64k'
succeeds alpha wait solo vm-1-disk-0 --timeout=60
succeeds alpha mirror sync offsite
succeeds delta mirror promote offsite --yes
does delta vm-1-disk-0 'read -P 3 0 64k'
does delta vm-1-disk-0 'read -P 1 1M 3M'
does delta vm-1-disk-1 'read -P 4 0 64k'
does delta vm-1-disk-1 'read -P 2 1M 3M'

echo 'The return'
succeeds delta create vm-1-disk-2 4M
for name in vm-1-disk-{0,1,2} lost; do
  does delta $name 'write -P 5 0 64k'
done
succeeds alpha delete lost --data --yes
succeeds alpha rename vm-1-disk-1 renamed
succeeds beta create vm-1-disk-2 4M
does beta vm-1-disk-2 'write -P 6 0 64k'
refused_at 1 'vm-1-disk-2: at the source, another volume' \
  alpha mirror return offsite --from=delta --yes
succeeds beta delete vm-1-disk-2 --data --yes
succeeds alpha mirror return offsite --from=delta --yes
said 'its name at the source was renamed'
for name in vm-1-disk-{0,1,2} lost; do
  does alpha $name 'read -P 5 0 64k'
done
does alpha vm-1-disk-1 'read -P 2 1M 3M'
is_on lost alpha,beta
grep -qx resync-rate=7M "$(root_of beta)/etc/duet/lost.conf" ||
  fail 'a setting was not restored'
