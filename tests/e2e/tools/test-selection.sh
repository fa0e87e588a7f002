#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# `make check-quick` runs the tests with hosts that a change can affect, and all
# tests without hosts.
. "$(dirname "$0")/../lib/functions.sh"
. tests/selection.sh

cluster=tests/e2e/cluster/test-cluster-volumes.sh
mirror=tests/e2e/mirror/test-mirror-rounds.sh
plain=tests/e2e/failover/test-kill-both.sh
plain+=@write

# runs FILE TEST...: a change of FILE selects these of the three tests.
runs ()
{
  local edited=$1 got
  changed_files () { echo "$edited"; }
  got=$(quick_tests $cluster $mirror $plain | paste -sd ' ')
  [ "$got" = "${*:2}" ] || fail "'$1' selects: $got"
}

runs '' $plain
runs tests/unit/check-wire.c $plain
runs replicator/duetctl/cluster/move.c $cluster $plain
runs $mirror $mirror $plain
runs replicator/duetctl/run/remote.c $cluster $mirror $plain
runs new-folder/file $cluster $mirror $plain

# No line of the table has outlived its files or tests.
while read -r -a words; do
  [ ${#words[@]} -gt 0 ] || continue
  compgen -G "${words[0]}" > /dev/null || fail "no file is ${words[0]}"
  for pattern in "${words[@]:1}"; do
    [ "$pattern" = itself ] || compgen -G "tests/e2e/$pattern" > /dev/null ||
      fail "no test is $pattern"
  done
done <<< "$affected"
