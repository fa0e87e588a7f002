#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two client processes behind one proxy, while nodes are killed and stopped
# and a client dies: what they see is linearizable, without exception.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh

start_cabled_pair beat=50 dead=300
start_proxy state="$dir/proxy.state"
start_load "$proxy_uri"
start_load "$proxy_uri" connections=4 depth=2
wait_answered "$pause"
for fault in kill-primary stop-primary kill-backup kill-client stop-backup \
             kill-both; do
  with_fault $fault
done
stop_loads
check_linear
identical
