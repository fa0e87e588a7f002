#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While a cluster has both releases, a host of each one can remove a dead host.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/upgrade-functions.sh

build_older_packages 0.8
make_packages
make_machines alpha beta gamma delta
start_old_hosts alpha beta gamma delta
succeeds alpha setup root@beta root@gamma root@delta --yes
succeeds alpha create one 4M --to=alpha,beta
succeeds alpha create two 4M --to=alpha,delta
publish_for_hosts "$dir/duet/build/deb"
upgrade_host alpha

cut_power delta
wait_for 60 "duetctl_at alpha status two --json &&
  jq -e '.state == \"solo\"' '$dir/says' > /dev/null || ! sleep 1"
succeeds alpha host remove delta --yes
said 'continue two with its current copy, and rebuild the other one'
succeeds alpha wait insync two --timeout=120
cut_power gamma
succeeds beta host remove gamma --force --yes
for name in alpha beta; do
  succeeds $name host --json
  jq -e 'map (.host) | sort == ["alpha", "beta"]' "$dir/says"
  succeeds $name wait insync one --timeout=120
done
