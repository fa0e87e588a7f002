#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The tests of linearizability, of killed nodes and of power cuts also pass if
# the proxies use the local sockets of the nodes.
. "$(dirname "$0")/../lib/functions.sh"

for name in linear-nodes linear-cable linear-proxies kill-primary kill-backup \
            kill-both stop-primary flush-power holder-flush holder-etcd; do
  result=0
  LOCAL=yes "$(echo tests/e2e/*/test-$name.sh)" || result=$?
  [ $result = 0 ] || [ $result = 77 ] || fail "test-$name"
done
