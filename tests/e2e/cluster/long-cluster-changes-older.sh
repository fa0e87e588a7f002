#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The duetctl of a91d620b begins changes of the hosts, and this one finishes
# them.  It also removes a host while other hosts have the older duetctl.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/change-functions.sh
. tests/e2e/lib/release-functions.sh

build_older a91d620b build/duetctl

# use FOLDER HOST...
use ()
{
  local name
  for name in "${@:2}"; do
    install "$1/duetctl" "$(root_of "$name")/usr/bin/duetctl"
  done
}

start_blank_hosts alpha beta gamma delta
use "$older" alpha beta gamma delta
succeeds alpha setup root@beta root@gamma root@delta --yes
succeeds alpha create data 64M --to=alpha,beta
start_paced_writer "$(uri beta data)"

for phase in frozen nodes; do
  echo "A removal ends in the phase $phase"
  use "$older" alpha beta gamma delta
  stop_at $phase alpha "$([ $phase = nodes ] && echo alpha || echo gamma)" \
    host remove delta
  use "$BUILD" alpha beta gamma delta
  on_machine alpha systemctl stop duet-finish
  kill_change alpha
  release alpha
  [ $phase = nodes ] || succeeds gamma host repair --yes
  all_is_well alpha beta gamma
  [ "$(members_of beta)" = alpha,beta,gamma ]
  wait_written 100
  succeeds delta teardown --peer-via=none --yes
  succeeds alpha host add root@delta --yes
done

echo 'Only one host is upgraded'
use "$older" alpha beta delta
succeeds gamma host remove delta --yes
all_is_well alpha beta gamma
wait_written 100
stop_writer
succeeds gamma verify data
