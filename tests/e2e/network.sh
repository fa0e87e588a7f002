#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# network.sh: a pair works over networks with delay, jitter, packet loss or low
# bandwidth (`make check-network`).  On each network a client writes, while the
# backup is killed and restarted.  As long as packets arrive within dead= and
# both nodes run, the roles must not change.  All written data must be on both
# nodes.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

# Columns: delay+jitter in ms, loss in percent in each direction, bytes/s, name.
# wirefilter stalls if a delay and a bandwidth limit are combined.
lines='
0     0 0    no delay
1     0 0    1 ms
5     0 0    5 ms
20    0 0    20 ms
60    0 0    60 ms
20+20 0 0    20 ms, jitter of 20 ms
0     1 0    1 % loss
0     5 0    5 % loss
0     0 6M   50 Mbit/s
0     0 1M   8 Mbit/s
0     0 128K 1 Mbit/s'

# write_for SECONDS: writes random blocks that begin with their block number,
# and reads some back.  Prints the number of writes.
write_for ()
{
  nbdsh "$uri" "
import random
end, count, marks = time.monotonic () + $1, 0, {}
while time.monotonic () < end:
  block = random.randrange (4096)
  marks[block] = block.to_bytes (4, 'big') + os.urandom (4092)
  h.pwrite (marks[block], block * 4096)
  count += 1
for block in random.sample (sorted (marks), min (50, len (marks))):
  assert h.pread (4096, block * 4096) == marks[block], block
print (count)"
}

start_distant_pair
faults=0
printf '%-26s %9s %9s %12s %s\n' line 'writes/s' 'alone' 'back in sync' ''
while read -r delay loss bandwidth name; do
  [ -n "$name" ] || continue
  line delay "$delay"
  line loss "$loss"
  line bandwidth "$bandwidth"
  before=$(lost) verdict=ok
  together=$(write_for 3)
  [ "$(lost)" = "$before" ] || verdict='the link was lost'
  [ "$(node_state a) $(node_state b)" = 'primary backup' ] ||
    verdict="a is $(node_state a), b is $(node_state b)"
  kill_node b
  alone=$(write_for 1)
  begin=$(now_ms)
  start_distant b
  write_for 1 > "$dir/out"
  wait_insync 120 || verdict='not in sync again'
  took=$(($(now_ms) - begin))
  [ "$(node_state a)" = primary ] || verdict="a is $(node_state a)"
  printf '%-26s %9s %9s %9s ms %s\n' "$name" "$((together / 3))" "$alone" \
    "$took" "$verdict"
  [ "$verdict" = ok ] || faults=$((faults + 1))
done <<< "$lines"
line loss 0
line delay 0
line bandwidth 0
wait_insync 60
identical
[ "$faults" = 0 ] || fail "the test failed on $faults kinds of network"
