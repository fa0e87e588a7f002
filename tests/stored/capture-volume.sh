#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# capture-volume.sh RELEASE: creates RELEASE/volume.tar.xz with the programs of
# that release.  test-stored-volumes expects this content.
. "$(dirname "$0")/../e2e/lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/release-functions.sh
. tests/e2e/lib/stored-functions.sh

release=$1 SIZE=8M LOCAL='' CACHE='' CLIENTS='' WHEN_FULL=''
is_since 0.3 && CLIENTS=one
is_since 0.4 || DURABILITY=''
[ "$(hostname)" = alpha ] ||
  fail "run it as: unshare --uts sh -c 'hostname alpha; $0 $release'"

start_older_proxy ()
{
  local words=(-U "$dir/proxy.sock" node="$(node_uri a)" node="$(node_uri b)"
    state="$dir/proxy.state")
  if is_since 0.2; then
    start_server_of "$older/duetproxy" proxy "${words[@]}"
  else
    start_nbdkit proxy "${words[@]:0:2}" "$older/nbdkit-duetproxy-plugin.so" \
      "${words[@]:2}"
  fi
}

# The first release has no snapshots.
if_possible ()
{
  ! is_since 0.2 || (cd "$dir" && ctl "$first" "$@") ||
    fail "$(cat "$dir/says")"
}

proxy=build/duetproxy
is_since 0.2 || proxy=build/nbdkit-duetproxy-plugin.so
build_older "$release" build/{nbdkit-duet-plugin.so,duetctl} $proxy
DUETCTL=$older/duetctl
with_preload slow-sync SLOW_SYNC_FILE="$dir/delay" start_older_node a
start_older_node b
wait_insync
start_older_proxy
fill "$proxy_uri" a 0 4
wait_primary
[ "$first" = a ] || fail 'the proxy has chosen b'
if_possible snapshot create small
if_possible backup small small.qcow2 --from="$(node_uri a)"
fill "$proxy_uri" b 1 1
if_possible snapshot create released
fill "$proxy_uri" c 2 1
ctl a resize 12M || fail "$(cat "$dir/says")"
wait_insync
stop_nbdkit proxy
rm -f "$dir/proxy.sock"
start_older_proxy
fill "$proxy_uri" d 8 1
if_possible snapshot create large
if_possible backup large large.qcow2 --since=small --from="$(node_uri a)"
if_possible snapshot release released
fill "$proxy_uri" e 0 1
if_possible snapshot create deleted
fill "$proxy_uri" f 0 4
nbdsh "$proxy_uri" 'h.flush()'

kill_node b
fill "$proxy_uri" g 3 1
if_possible snapshot create missed
fill "$proxy_uri" h 5 1
nbdsh "$proxy_uri" 'h.flush()'
# The slow disk keeps the node from merging the deleted snapshot's file.
echo 700 > "$dir/delay"
if_possible snapshot delete deleted
kill_node a
kill_nbdkit proxy
shopt -s nullglob
(cd "$dir" && store_files volume ./{a,b}.img* ./proxy.state* ./*.qcow2)
