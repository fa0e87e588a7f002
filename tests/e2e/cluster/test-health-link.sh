#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two hosts of a cluster that lose each other name their link, and do not blame
# each other.  The host that has mailed a problem also mails its end.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
succeeds alpha create vm1 8M --to=alpha,beta
succeeds alpha create vm2 8M --to=beta,gamma
does alpha vm1 'write -P 1 0 1M'
verdict_is 0 '' alpha beta gamma

echo 'Two hosts that lose each other name their link, and so does the third'
on_machine beta ip route add blackhole 192.0.2.1
for name in alpha beta gamma; do
  wait_for 60 "duetctl_at $name health --json; jq -e '[.problems[] |
    .kind, .subject] == [\"link down\", \"alpha and beta\"]' '$dir/says' ||
    ! sleep 1" || fail "$name: $(cat "$dir/says")"
done
succeeds alpha host
said '^beta  *up '
on_machine beta ip route del blackhole 192.0.2.1
verdict_is 0 '' alpha beta gamma

echo 'The end of a problem is mailed although the sender has changed'
cut_power alpha
lists beta 'alpha: this host does not answer'
mails_of beta | grep 'node down'
give_power alpha
on_machine alpha duetctl monitor
on_machine alpha duetctl host --scheduled
verdict_is 0 '' alpha beta gamma
jq -e '.cluster.value.sender == "alpha"' "$(root_of beta)/run/duet-world.json"
mails_of beta | grep 'all problems are resolved'
