#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While the hosts are upgraded from 0.8, a guest migrates between proxies of
# both releases without an error, with nodes of either release.  Its proxy is
# upgraded while it runs.  Once its proxy and the nodes are new, it keeps its
# volume.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/program-functions.sh
. tests/e2e/lib/release-functions.sh

[ -z "$SAN" ] || skip 'the older programs are built without sanitizers'

# migrate FROM TO: the source stays connected, as in a live migration.
migrate ()
{
  [ "$2" = old ] || send_claim "$(proxy_uri_of "$2")" incoming > /dev/null
  start_program "$2" "$(proxy_uri_of "$2")"
  does "$2" "put(1, '$2')"
  does "$1" "put(1, '$1')" EIO
  end_program "$1"
}

build_older 0.8 build/{nbdkit-duet-plugin.so,duetproxy}
for node in a b; do
  start_older_node $node clients=one
done
wait_insync
cp "$older/duetproxy" "$dir/duetproxy"
start_server_of "$dir/duetproxy" old -U "$dir/old.sock" state="$dir/old.state" \
  node="$(proxied_uri a)" node="$(proxied_uri b)"
start_proxy_to new "$(proxied_uri a)" "$(proxied_uri b)" -- \
  state="$dir/new.state"
start_program old "$(proxy_uri_of old)"
does old 'put(1, "old")'

for node in a b ''; do
  migrate old new
  if [ -n "$node" ]; then
    stop_node "$node"
    does new 'put(2, "alone")'
    start_node "$node" clients=one
    wait_insync
  fi
  migrate new old
done

cp --remove-destination "$BUILD/duetproxy" "$dir/duetproxy"
"$BUILD/duetproxy" --reload="${pid[old]}" || fail 'the reload failed'
does old 'put(1, "upgraded")'
start_program new "$(proxy_uri_of new)"
does new 'put(1, "new")' EPERM
does old 'get(1)' upgraded
identical
