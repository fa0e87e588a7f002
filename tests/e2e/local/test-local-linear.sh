#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The tests of linearizability also pass if the proxies use
# the local sockets of the nodes.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/local-functions.sh

repeat_locally linear-proxies linear-nodes linear-cable
