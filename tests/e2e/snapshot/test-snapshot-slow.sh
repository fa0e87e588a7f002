#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# All snapshot commands work on disks whose fdatasync takes 500 ms.  Meanwhile
# the status is answered, and the pair stays in sync.  Only the long run has the
# default dead=, because a busy machine can exceed it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command nbdcopy

add_preload slow-sync SLOW_SYNC_FILE="$dir/delay"
start_nodes dead="$(short_or_long "$silence_ms" $((1000 * patience)))"
choose_primary a
start_proxy
# scatter BYTE: writes to 200 separate pieces.
scatter ()
{
  nbdsh "$proxy_uri" "
data = nbd.Buffer.from_bytearray(bytearray(b'$1' * 65536))
cookies = [h.aio_pwrite(data, i * 131072) for i in range(200)]
while h.aio_in_flight() > 0: h.poll(-1)
assert all(h.aio_command_completed(cookie) for cookie in cookies)"
}
scatter 1
nbdcopy "$proxy_uri" "$dir/old.raw"
ctl a snapshot create old || fail "$(cat "$dir/says")"
scatter 2
generation=$(node_status a .generation.id)
echo 500 > "$dir/delay"

# The commands of both nodes meet, while a client writes.
nbdsh "$proxy_uri" "
while not os.path.exists('$dir/enough'): h.pwrite(os.urandom(512), 65536)" &
client=$!
tracked+=("$client")
"$DUETCTL" -s "$dir/a.ctl" snapshot create first &
first=$!
"$DUETCTL" -s "$dir/b.ctl" snapshot create second &
second=$!
# A node that serves one client at a time could answer only one query before
# the command, and one after it.
answers=0
while is_alive "$first"; do
  ask_status a > /dev/null
  answers=$((answers + 1))
  sleep 0.05
done
[ "$answers" -ge 3 ] || fail "the status was answered $answers times"
wait "$first" || fail 'the command on the primary has failed'
wait "$second" || fail 'the command on the backup has failed'
touch "$dir/enough"
wait "$client" || fail 'the client has failed'

ctl b snapshot release first || fail "$(cat "$dir/says")"
ctl a snapshot delete second || fail "$(cat "$dir/says")"
# With one write at a time, this would exceed the test's time limit.
ctl a snapshot rollback old --from="$(node_uri a)" || fail "$(cat "$dir/says")"
rm "$dir/delay"
cmp "$dir/a.img" "$dir/old.raw" || fail 'the volume differs from the snapshot'
identical
wait_insync
[ "$(node_status a .generation.id)" = "$generation" ] ||
  fail "the generation has changed: $(node_status a .reason)"
