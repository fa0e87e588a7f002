#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two proxies have the same state file, as after cloning a client's machine.
# The first proxy is still served, and the clone is refused.  The clone and the
# node both log why.  A proxy whose state file was restored from an older copy
# is served.  A proxy whose volume was deleted and recreated logs that.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 512, 0)'
wait_primary
cp "$dir/proxy.state" "$dir/old.state"
begun=$(date +%s) # a proxy's start time, in seconds, distinguishes it
wait_for 5 '[ "$(date +%s)" != "$begun" ]'
cp "$dir/proxy.state" "$dir/clone.state"
start_proxy_to clone "$(proxied_uri a)" "$(proxied_uri b)" -- \
  state="$dir/clone.state"
# The clone's client keeps reading, because the conflict may be detected late.
nbdsh "$(proxy_uri_of clone)" 'while True: h.pread(1, 0); time.sleep(.1)' \
  > /dev/null 2>&1 &
reader=$!
tracked+=("$reader")

# Once the clone is detected, the first client sees no long delays.
wait_for 30 'nbdsh "$proxy_uri" "h.pwrite(b\"y\" * 512, 0)" &&
  grep -q "another proxy with the same state is served" "$dir/clone.log"'
nbdsh "$proxy_uri" '
end = time.monotonic() + 2
while time.monotonic() < end:
  t = time.monotonic()
  h.pwrite(b"z" * 512, 4096)
  assert time.monotonic() - t < 1
  time.sleep(.01)'
wait_grep 'another proxy with the same state' "$dir/$first.log" ||
  fail 'the node does not log the clone'
node_status "$first" '.warnings[]' | grep -q 'same proxy state' ||
  fail "status: $(node_status "$first" .warnings)"
stop_nbdkit clone

# Restore an old state file.  The nodes know newer sessions of this proxy.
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

# The volume is deleted and recreated.
stop_node a
stop_node b
rm "$dir"/[ab].img*
start_nodes
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pread(1, 0)' > /dev/null 2>&1 &
tracked+=("$!")
wait_for 20 'grep -q "its volume is not the one that this" "$dir/proxy.log"'
