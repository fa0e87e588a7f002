#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# discard --all spares a diverged copy that a client uses, also while its node
# does not serve, because it is saving its metadata.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
add_preload slow-sync SLOW_SYNC_FILE="$dir/delay"

start_nodes takeover=any
choose_primary a
kill_node b
nbdsh "$(node_uri a)" 'h.pwrite(b"a" * 4096, 0)'
kill_node a STOP

start_node b takeover=any
start_proxy_to proxy "$(proxied_uri b)"
mkfifo "$dir/go"
nbdsh "$(proxy_uri_of proxy)" "
h.pwrite(b'b' * 4096, 0)
open('$dir/written', 'w').close()
sys.stdin.read()
assert h.pread(4096, 0) == b'b' * 4096" < "$dir/go" &
client=$!
tracked+=("$client")
exec 4> "$dir/go"
wait_for 30 '[ -e "$dir/written" ]' || fail 'the client has not written'
kill_node a CONT
wait_state b diverged

# The generation is reserved for the proxy, so a second client needs a new one.
echo -1 > "$dir/delay"
nbdsh "$(node_uri b)" pass 4>&- &
second=$!
tracked+=("$second")
wait_for 20 '[ "$(node_status b .serving)" = false ]' ||
  fail 'the node does not wait for its metadata'

export DUET_CONF_DIR=$dir/conf
mkdir "$dir/conf"
printf '%s\n' "node=$(hostname) 192.0.2.1" 'node=beta 192.0.2.2' \
  "control=$dir/b.ctl" > "$dir/conf/disk.conf"
status=0
timeout 60 "$DUETCTL" discard --all --yes > "$dir/says" 2>&1 || status=$?
[ "$status" = 1 ] && grep -q 'clients use this copy' "$dir/says" ||
  fail "status $status: $(cat "$dir/says")"

echo 0 > "$dir/delay"
wait "$second"
exec 4>&-
wait "$client" || fail 'the client has lost its write'
wait_state b diverged
