#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two cables connect the nodes.  If the first one is pulled, link and proxy move
# to the second one, and later they return.  A client that writes sees no error,
# and the generation stays.  A dead second path is reported.
# shellcheck source=tests/e2e/lib/paths-functions.sh
. "$(dirname "$0")/../lib/paths-functions.sh"
. tests/e2e/lib/http-functions.sh
require_command curl psktool

psktool -u duet -p "$dir/link.psk" > /dev/null
psktool -u duet -p "$dir/nbd.psk" > /dev/null
lay_cables
write_conf tls-psk="$dir/link.psk" nbd-tls-psk="$dir/nbd.psk"
start_configured_node a "$(http_of a)"
start_configured_node b
start_writing_to_b
second=10.9.2.2:${link_port[b]}

echo 'A dead second path is reported, and the link stays'
closed=$(lost)
pull_cable 2
wait_paths 'up* down'
ctl a status
grep -q "^path  *$second, down$" "$dir/says" || fail "$(cat "$dir/says")"
grep -q "^warning  *the path to $second is down" "$dir/says"
grep -q '^problem  *path down' "$dir/says"
wait_for 5 "grep -q 'the path to $second is down' '$dir/a.log'"
[ "$(metric a "duet_path_up{address=\"$second\"}")" = 0 ]
plug_cable 2
wait_paths 'up* up'
[ "$(metric a "duet_path_up{address=\"$second\"}")" = 1 ]
[ "$(lost)" = "$closed" ] || fail 'the link was closed'

echo 'The first cable is pulled'
pull_cable 1
wait_paths 'down up*'
wait_proxy_path 2
check_no_failover
[ "$(metric a "duet_path_current{address=\"$second\"}")" = 1 ]
node_status a '.warnings[]' | grep -q 'path to 10.9.1.2' || fail 'no warning'

echo 'duetctl and the proxy read a snapshot on the second path'
ctl b snapshot create monday || fail "$(cat "$dir/says")"
far_uri=$(words_of proxy | tr ' ' '\n' | sed -n 's/^node=//p' | tail -n 1)
"$DUETCTL" backup monday "$dir/monday.qcow2" --from="${far_uri//\\/}"
nbdinfo --size "nbd+unix:///snapshot/monday?socket=$dir/proxy.sock"

echo 'The first cable is back'
plug_cable 1
wait_paths 'up* up'
wait_proxy_path 1
check_no_failover
! node_status a '.warnings[]' | grep 'path to' || fail 'the warning stays'

echo 'A node starts without its first address'
stop_node a
ip addr del 10.9.1.1/24 dev near1
start_configured_node a
wait_insync
wait_paths 'down up*'
wait_written 100

echo 'Without any path, one node goes on alone'
pull_cable 2
wait_state a solo
wait_written 100
plug_cable 2
wait_insync
stop_writer
verify_both
