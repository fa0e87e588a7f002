#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Reads and writes at any alignment and of any length, up to the end of
# the volume, through the proxy: all answers and both files are as a model
# says.  The volume ends within a sector, and the node says once what clients
# that know only sectors do not see.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

SIZE=$(((16 << 20) + 100))
start_nodes
[ "$(grep -c 'do not see the last 100' "$dir/a.log")" = 1 ] ||
  fail "a says: $(cat "$dir/a.log")"
start_proxy
"$BUILD/tests/tool-unaligned" "$proxy_uri" "$dir/model"
identical
cmp "$dir/model" "$dir/a.img"
