#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The tests of linearizability, of killed nodes, and of hung and full disks also
# pass with cache=none.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/local-functions.sh

CACHE=none repeat_locally linear-proxies linear-nodes linear-cable kill-both \
  kill-primary kill-backup disk-hangs-primary disk-hangs-backup \
  disk-full-reflink thin-pool-full
