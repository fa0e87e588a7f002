#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The cluster of each release opens whole, with its etcd.  Afterwards, it moves,
# creates and deletes volumes.  tests/stored has the files.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/stored-functions.sh

start_blank_hosts alpha beta gamma
releases=$(releases_with cluster)
[[ $releases = 0.6$'\n'* ]] || fail "the first cluster is missing: $releases"
for release in $releases; do
  echo "$release"
  unpack_hosts cluster
  migrate_hosts alpha beta gamma
  reboot_hosts
  all_is_well alpha beta gamma
  [ "$(members_of beta)" = alpha,beta,gamma ] || fail 'etcd lacks a member'
  is_whole vm1 2 alpha beta
  is_whole vm2 2 alpha gamma
  succeeds beta move vm1 --from=alpha --to=gamma
  is_whole vm1 2 beta gamma
  succeeds gamma create new 4M
  succeeds alpha delete vm2 --data --yes
  verdict_is 0 '' alpha beta gamma
done
