#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While a primary saves its metadata, requests wait, and "serving" is false.
# The node is still healthy, so a load balancer must not get 503.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
require_command curl

with_preload slow-sync SLOW_SYNC_FILE="$dir/delay" \
  start_node a "$(http_of a)" dead=2min
start_node b dead=2min
wait_insync
choose_primary a

# A pause is stored in the metadata, and the disk holds that back.
echo -1 > "$dir/delay"
at_exit 'echo 0 > "$dir/delay"'
ctl a pause > /dev/null &
pause=$!
wait_for 20 '[ "$(node_status a .serving)" = false ]'
[ "$(http_status a healthz)" = 200 ] || fail "$(http_get a healthz)"
[ "$(node_status a '.ready and (.serving | not)')" = true ] ||
  fail "$(node_status a .)"
echo 0 > "$dir/delay"
wait $pause
