#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two clients, each of which reaches only one node, ask both nodes to be
# primary all the time: both are served in turn.  While one node serves, the
# other one is never primary.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# Slow disks make a switchover last long enough to see its steps.
add_preload slow-sync
SLOW_SYNC_FILE=$dir/delay start_nodes
echo 30 > "$dir/delay"
# Nobody listens on the other address.
free_port nowhere
start_proxy_to left "$(node_uri a)" "nbd://127.0.0.1:$nowhere"
start_proxy_to right "nbd://127.0.0.1:$nowhere" "$(node_uri b)"

# work NAME OFFSET: write, and check what was written before.
work ()
{
  nbdsh "$(proxy_uri_of "$1")" "
last = bytes(4096)
for n in range(20):
    assert h.pread(4096, $2) == last, n
    last = os.urandom(4096)
    h.pwrite(last, $2)
"
}
work left 0 &
clients=("$!")
work right 1000000 &
clients+=("$!")
tracked+=("${clients[@]}")

# Two looks at a with the same generation, and one at b between them.
look ()
{
  node_status "$1" '[.state, .generation.epoch, .serving] | join(" ")'
}
looks=0 switches=0 before=
while is_alive "${clients[0]}" || is_alive "${clients[1]}"; do
  a=$(look a) b=$(look b) again=$(look a)
  looks=$((looks + 1))
  [ "$b" = "$before" ] || switches=$((switches + 1))
  before=$b
  [ "$a" = "$again" ] || continue
  case "$a,$b" in
    # The former primary keeps its state until it adopts the new generation.
    primary*false,primary*false) ;;
    primary*,primary* | primary*,solo* | solo*,primary* | solo*,solo*)
      fail "a is $a, b is $b" ;;
  esac
done
wait "${clients[0]}" || fail 'the client of a failed'
wait "${clients[1]}" || fail 'the client of b failed'
echo "$looks looks, b changed $switches times"
wait_insync
identical
