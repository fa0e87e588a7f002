#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Four hosts lose their power and their network, get bad sectors and full or
# read-only pools, and are restored from backups, during moves and rebuilds.
# duet destroys no flushed content that a good disk still has, and a guest on a
# host that keeps its power sees no error.  DURATION is in seconds.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-random-functions.sh

run_cluster --seed="${SEED:-1}" --seconds="${DURATION:-900}"
