#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A client that connects right after a resize gets the new size, also while the
# proxy is opening its new session for another client.  After a resize or a
# rollback, it also gets the present size if a node is down, and the other one
# answers late.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes
start_proxy
wait_insync
wait_primary
nbdsh "$proxy_uri" "
import subprocess
for mib in range(65, 75):
    subprocess.run(['$DUETCTL', '-s', '$dir/$first.ctl', 'resize', f'{mib}M'],
                   check=True)
    other = nbd.NBD()
    read = h.aio_pread(nbd.Buffer(1), 0)
    other.connect_uri(sys.argv[1])
    assert other.get_size() == mib << 20
    other.shutdown()
    while not h.aio_command_completed(read):
        h.poll(-1)"

# late_size MIB [COMMAND...]: the proxy was frozen, and has missed a change.  A
# client connects while the node is frozen.  COMMAND runs when it continues.
late_size ()
{
  kill_node "$first" STOP
  kill_nbdkit proxy CONT
  nbdinfo --size "$proxy_uri" > "$dir/size" &
  local client=$!
  tracked+=("$client")
  sleep 1.5 # the proxy must not answer from its memory meanwhile
  kill_node "$first" CONT
  "${@:2}"
  wait_for 30 "! is_alive $client"
  wait "$client"
  [ "$(cat "$dir/size")" = $(($1 << 20)) ] ||
    fail "the client has $(cat "$dir/size") bytes, not $1 MiB"
}

kill_node "$second"
nbdsh "$proxy_uri" 'h.pwrite(b"x", 0); h.flush()'
ctl "$first" snapshot create small || fail "$(cat "$dir/says")"

echo 'A resize without the peer'
kill_nbdkit proxy STOP
ctl "$first" resize 80M || fail "$(cat "$dir/says")"
late_size 80

echo 'A rollback that the node does without knowing of an older client'
touch "$dir/stay"
nbdsh "$proxy_uri" "
print('connected', flush=True)
while os.path.exists('$dir/stay'):
    time.sleep(0.05)" > "$dir/old" &
tracked+=($!)
wait_grep connected "$dir/old"
kill_nbdkit proxy STOP
stop_node "$first"
start_node "$first"
wait_state "$first" solo
ctl "$first" snapshot rollback small --no-undo --from="$(node_uri "$first")" ||
  fail "$(cat "$dir/says")"
late_size 74 rm "$dir/stay"
