#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The nodes and the proxy of 0.8 are upgraded one at a time, while a client
# writes.  While the nodes run different releases, each is killed and resynced,
# and they create snapshots together.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/release-functions.sh

LOCAL=yes DURABILITY=flush CACHE=none

# 0.8 has no shared memory for large writes.
write_large ()
{
  nbdsh "$proxy_uri" "
data = os.urandom(1 << 20)
h.pwrite(data, 16 << 20)
assert h.pread(1 << 20, 16 << 20) == data"
}

upgrade_node ()
{
  stop_node "$1"
  start_node "$1"
  wait_insync
  wait_written 20
}

# a runs the older release, and b the new one.  Each node is killed and comes
# back.  Then they change roles.
kill_each ()
{
  kill_node a
  wait_written 20
  start_older_node a
  wait_insync
  kill_node b
  wait_written 20
  start_node b
  wait_insync
  wait_primary
  ctl "$first" switchover || fail "$(cat "$dir/says")"
  wait_state "$second" primary
  wait_insync
  wait_written 20
}

# The older duetctl gets an answer from both nodes, and the status of the new
# node has every key that the status of the older node has.
ask_each ()
{
  local name
  for name in a b; do
    "$older/duetctl" -s "$dir/$name.ctl" wait insync --timeout 20
    "$older/duetctl" -s "$dir/$name.ctl" status --json |
      jq -r 'keys[]' > "$dir/$name.keys"
  done
  missing=$(comm -23 "$dir/a.keys" "$dir/b.keys")
  [ -z "$missing" ] || fail "the status has no such keys any more: $missing"
}

build_older 0.8 build/{nbdkit-duet-plugin.so,duetctl,duetproxy}
for program in "$older/duetproxy" "$BUILD/duetproxy"; do
  rm -rf "$dir"/{a,b}.img* "$dir"/proxy.{sock,state*} "$writer_state"
  start_older_node a
  start_older_node b
  start_server_of "$program" proxy -U "$dir/proxy.sock" \
    node="$(proxied_uri a)" node="$(proxied_uri b)" state="$dir/proxy.state"
  wait_insync
  start_writer connections=2 depth=2 max=16384 area=8388608
  ctl a snapshot create before || fail "$(cat "$dir/says")"
  write_large
  upgrade_node b
  kill_each
  ask_each
  ctl b snapshot create between || fail "$(cat "$dir/says")"
  upgrade_node a
  write_large
  for name in a b; do
    ctl "$name" snapshot list
    [ "$(grep -Ec 'both nodes  kept .*(before|between)$' "$dir/says")" = 2 ] ||
      fail "$name: $(cat "$dir/says")"
  done
  stop_writer
  verify "$proxy_uri"
  stop_nbdkit proxy
  stop_node a
  stop_node b
  verify_both
done
