#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The resync of a returning backup over a slow network does not stall the
# clients of the solo primary.  In the end, both copies are equal.
#
# Runs alone: it compares two rates of writes.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

# writes SECONDS: prints how many writes a client completes at queue depth 1.
writes ()
{
  nbdsh "$uri" "
end, count = time.monotonic () + $1, 0
while time.monotonic () < end:
  h.pwrite (os.urandom (4096), count * 4096 % (32 << 20))
  count += 1
print (count)"
}

start_distant_pair
kill_node b
nbdsh "$uri" '
for i in range (24):
  h.pwrite (os.urandom (1 << 20), (32 + i) << 20)'
alone=$(writes 1)
line bandwidth 2M
start_distant b
wait_state b syncing
during=$(writes 2)
[ "$(node_state a) $(node_state b)" = 'solo syncing' ] ||
  fail "the resync ended too soon: a is $(node_state a), b is $(node_state b)"
echo "writes in a second: $alone alone, $((during / 2)) during the resync"
[ "$during" -gt $((alone / 2)) ] ||
  fail "the resync stalls clients: $alone writes/s before, $((during / 2)) now"
line bandwidth 0
wait_insync
identical
