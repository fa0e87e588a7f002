#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two proxies with the same state, as when a client's machine was cloned: the
# one that was there first goes on being served, the other one is turned away,
# and both sides say why.  A client that was set back in time is served, and one
# whose volume was made anew is told so.
. "$(dirname "$0")/functions.sh"
. tests/e2e/volume-functions.sh

start_nodes
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 512, 0)'
wait_primary
cp "$dir/proxy.state" "$dir/old.state"
begun=$(date +%s) # proxies are told apart by the second of their start
wait_for 5 '[ "$(date +%s)" != "$begun" ]'
cp "$dir/proxy.state" "$dir/clone.state"
start_proxy_to clone "$(node_uri a)" "$(node_uri b)" -- \
  state="$dir/clone.state"
# It goes on: the first client may notice late.
nbdsh "$(proxy_uri_of clone)" 'while True: h.pread(1, 0); time.sleep(.1)' \
  > /dev/null 2>&1 &
reader=$!
tracked+=("$reader")

# The first client never waits for long, once the two were told apart.
wait_for 30 'nbdsh "$proxy_uri" "h.pwrite(b\"y\" * 512, 0)" &&
  grep -q "another proxy with the same state is served" "$dir/clone.log"'
nbdsh "$proxy_uri" '
end = time.monotonic() + 2
while time.monotonic() < end:
  t = time.monotonic()
  h.pwrite(b"z" * 512, 4096)
  assert time.monotonic() - t < 1
  time.sleep(.01)'
grep -q 'another proxy with the same state' "$dir/$first.log" ||
  fail 'the node does not say it'
node_status "$first" '.warnings[]' | grep -q 'same proxy state' ||
  fail "status: $(node_status "$first" .warnings)"
stop_nbdkit clone

# Set back in time: the nodes know newer sessions of it.
for i in 1 2 3; do
  nbdsh "$proxy_uri" 'h.pread(1, 0)'
  stop_nbdkit proxy
  start_proxy state="$dir/proxy.state"
done
nbdsh "$proxy_uri" 'h.pread(1, 0)'
stop_nbdkit proxy
mv "$dir/old.state" "$dir/proxy.state"
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pread(1, 0)'
stop_nbdkit proxy

# The volume is deleted and made anew.
stop_node a
stop_node b
rm "$dir"/[ab].img*
start_nodes
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pread(1, 0)' > /dev/null 2>&1 &
tracked+=("$!")
wait_for 20 'grep -q "its volume is not the one that this" "$dir/proxy.log"'
