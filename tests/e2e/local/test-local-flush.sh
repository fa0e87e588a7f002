#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Tests of linearizability and of killed nodes also pass on the local sockets
# with durability=flush.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/local-functions.sh

CACHE=none DURABILITY=flush repeat_locally linear-nodes linear-cable kill-both
