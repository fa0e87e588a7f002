#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After a restart, the nodes are in sync before they know each other's
# snapshots.  That is no problem, but duetctl wait --snapshots still waits.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# start_behind_relay NAME: starts the node.  Its link passes a relay, which
# holds back the lists of snapshots until $dir/go exists.
start_behind_relay ()
{
  local port
  free_port port
  /usr/bin/python3 -c '
import asyncio, os, struct, sys
HEADER, WIRE_SNAPSHOTS = 64, 32
port, peer_port, go = sys.argv[1:]

async def forward(reader, writer):
    try:
        while True:
            header = await reader.readexactly(HEADER)
            kind, length = struct.unpack_from("<6xBxI", header)
            while kind == WIRE_SNAPSHOTS and not os.path.exists(go):
                await asyncio.sleep(0.02)
            writer.write(header + await reader.readexactly(length))
    except (EOFError, OSError):
        writer.close()

async def connect(reader, writer):
    try:
        peer = await asyncio.open_connection("127.0.0.1", peer_port)
        await asyncio.gather(forward(reader, peer[1]), forward(peer[0], writer))
    except OSError:
        writer.close()

async def main():
    server = await asyncio.start_server(connect, "127.0.0.1", port)
    await server.serve_forever()

asyncio.run(main())' "$port" "${link_port[$(peer_of "$1")]}" "$dir/go" &
  tracked+=("$!")
  start_node "$1" peer="127.0.0.1:$port" dead=300000
}

start_nodes
choose_primary a
ctl a snapshot create monday || fail "$(cat "$dir/says")"
kill_nodes

start_behind_relay a
start_behind_relay b
wait_state b backup
[ "$(node_status b '.problems == []')" = true ] ||
  fail "$(node_status b .problems)"
ctl b status
! grep 'one copy' "$dir/says" || fail "$(cat "$dir/says")"
status=0
ctl b wait backup --snapshots --timeout=0.1 || status=$?
[ $status = 4 ] || fail "status $status: $(cat "$dir/says")"

touch "$dir/go"
ctl b wait insync --snapshots --timeout=30 || fail "$(cat "$dir/says")"
[ "$(node_status b .snapshots.awaits_peer)" = false ] ||
  fail "$(node_status b .snapshots)"
