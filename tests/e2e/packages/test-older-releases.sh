#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The nodes and the proxy of an older release are upgraded one at a time, while
# a client writes.  While the nodes run different releases, each is killed and
# resynced.  The new programs read the files of the old ones.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/release-functions.sh

LOCAL='' DURABILITY='' CACHE='' # the first releases lack these
require_command psktool qemu-io

upgrade_node ()
{
  stop_node "$1"
  start_node "$@"
  wait_insync
  wait_written 20
}

# kill_each PARAMETER...: a runs the older release and b the new one.  Each node
# is killed and comes back, then they change roles.
kill_each ()
{
  kill_node a
  wait_written 20
  start_older_node a "$@"
  wait_insync
  kill_node b
  wait_written 20
  start_node b "$@"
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

# write_once URI PATTERN: writes one block outside the writer's area.
write_once ()
{
  qemu-io -f raw -c "write $2 60M 4k" "$1" > "$dir/out" 2>&1
}

light=(connections=2 depth=2 max=16384 area=8388608)

# --- the first release: disk format 1, link protocol 1, proxy state 1
build_older 1751a50 \
  build/{nbdkit-duet-plugin.so,nbdkit-duetproxy-plugin.so,duetctl}
start_older_node a
start_older_node b
PROXY=plugin DUETPROXY=$older/nbdkit-duetproxy-plugin.so \
  start_proxy state="$dir/proxy.state"
wait_insync
start_writer "${light[@]}"
start_duetproxy newer -U "$dir/newer.sock" state="$dir/newer.state" \
  node="$(node_uri a)" node="$(node_uri b)"
write_once "nbd+unix:///?socket=$dir/newer.sock" '-P 1' ||
  fail "a new proxy and old nodes: $(cat "$dir/out")"
stop_nbdkit newer
upgrade_node b
kill_each
ask_each
upgrade_node a
stop_writer
stop_nbdkit proxy
start_proxy state="$dir/proxy.state"
verify "$proxy_uri"
stop_nbdkit proxy
stop_node a
stop_node b
verify_both

# --- snapshot index 1, a proxy that keeps its clients while it is upgraded, TLS
build_older 06d5ebd build/{nbdkit-duet-plugin.so,duetctl,duetproxy}
rm -r "$dir"/{a,b}.img* "$writer_state"
psktool -u duet -p "$dir/psk" > /dev/null
start_older_node a tls-psk="$dir/psk"
start_older_node b tls-psk="$dir/psk"
cp "$older/duetproxy" "$dir/duetproxy"
rm -f "$dir/proxy.sock"
start_server_of "$dir/duetproxy" proxy -U "$dir/proxy.sock" \
  node="$(node_uri a)" node="$(node_uri b)" state="$dir/second.state"
wait_insync
start_writer "${light[@]}"
ctl a snapshot create before || fail "$(cat "$dir/says")"
cp "$BUILD/duetproxy" "$dir/new"
mv "$dir/new" "$dir/duetproxy"
kill -USR2 "${pid[proxy]}"
wait_for 20 "[ /proc/${pid[proxy]}/exe -ef $dir/duetproxy ]" ||
  fail 'the proxy still runs the old program'
wait_written 20
# The older node has one address, so b's preferred path is dead.
upgrade_node b tls-psk="$dir/psk" \
  listen="127.0.0.2:${link_port[b]},127.0.0.1:${link_port[b]}" \
  peer="127.0.0.2:${link_port[a]},127.0.0.1:${link_port[a]}"
wait_for 20 "node_status b '.peer.paths[].up' | xargs | grep -x 'false true'"
kill_each tls-psk="$dir/psk"
ask_each
ctl b snapshot create between || fail "$(cat "$dir/says")"
upgrade_node a tls-psk="$dir/psk"
for name in a b; do
  ctl "$name" snapshot list
  [ "$(grep -c 'both nodes  kept .*\(before\|between\)$' "$dir/says")" = 2 ] ||
    fail "$name: $(cat "$dir/says")"
done
stop_writer
stop_nbdkit proxy
stop_node a
stop_node b
verify_both

# --- clients=one: a proxy of an older release is served until a new one has
# taken the volume, and then refused.
rm -r "$dir"/{a,b}.img* "$dir"/{second,newer}.state*
start_node a clients=one
start_node b clients=one
wait_insync
start_server_of "$older/duetproxy" proxy -U "$dir/proxy.sock" \
  node="$(node_uri a)" node="$(node_uri b)" state="$dir/second.state"
write_once "$proxy_uri" '-P 2' || fail "an old proxy: $(cat "$dir/out")"
start_duetproxy newer -U "$dir/newer.sock" state="$dir/newer.state" \
  node="$(node_uri a)" node="$(node_uri b)"
write_once "nbd+unix:///?socket=$dir/newer.sock" '-P 3' ||
  fail "a new proxy after an old one: $(cat "$dir/out")"
! timeout 3 qemu-io -f raw -c 'write -P 4 60M 4k' "$proxy_uri" \
  > "$dir/out" 2>&1 || fail 'the old proxy was served'
wait_grep "client's duetproxy is of an older release" "$dir/proxy.log" ||
  fail "the old proxy does not say why"
qemu-io -f raw -c 'read -P 3 60M 4k' "nbd+unix:///?socket=$dir/newer.sock" |
  grep -q 'read 4096' || fail 'the write of the new proxy was lost'
stop_nbdkit newer
stop_nbdkit proxy
stop_node a
stop_node b

# --- local sockets and durability=flush; an upgraded node gets cache=none
LOCAL=yes DURABILITY=flush CACHE=none
runs=({0.4,0.5,0.6,0.7}:{older,BUILD})
[ -n "${LONG:-}" ] || runs=(0.6:{older,BUILD})
for run in "${runs[@]}"; do
  cache=()
  [[ $run = 0.[45]:* ]] || cache=(cache=none)
  build_older "${run%:*}" build/{nbdkit-duet-plugin.so,duetctl,duetproxy}
  proxy_folder=${run#*:}
  program=${!proxy_folder}/duetproxy
  rm -rf "$dir"/{a,b}.img* "$dir"/proxy.{sock,state*} "$writer_state"
  start_older_node a "${cache[@]}"
  start_older_node b "${cache[@]}"
  start_server_of "$program" proxy -U "$dir/proxy.sock" \
    node="$(proxied_uri a)" node="$(proxied_uri b)" state="$dir/proxy.state"
  wait_insync
  start_writer "${light[@]}"
  upgrade_node b
  kill_each "${cache[@]}"
  ask_each
  upgrade_node a
  stop_writer
  verify "$proxy_uri"
  stop_nbdkit proxy
  stop_node a
  stop_node b
  verify_both
done
