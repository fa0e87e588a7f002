#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With clients=one, clients without a proxy are one client per host.  A host
# that writes fences the hosts that connected before it, unless one of them is
# the running writer.  Loopback addresses stand for the hosts.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_node a clients=one
start_node b clients=one
wait_insync
choose_primary a
node_b=$(cat "$dir/b.pid")
/usr/bin/python3 - "${nbd_port[a]}" "$node_b" "$DUETCTL" "$dir/a.ctl" \
  << 'END' || fail 'see above'
import json, nbd, os, socket, subprocess, sys, time


def connect(host):
    h = nbd.NBD()
    h.connect_socket(socket.create_connection(
        ("127.0.0.1", int(sys.argv[1])),
        source_address=("127.0.0.%d" % host, 0)).detach())
    return h


def writes(h):
    try:
        h.pwrite(b"x" * 4096, 0)
        return True
    except nbd.Error:
        return False


def clients():
    status = json.loads(subprocess.check_output(
        [sys.argv[3], "-s", sys.argv[4], "status", "--json"]))
    return status["connections"] - status["idle_connections"]


silent = connect(4)
old = connect(2)
assert writes(old)
new = connect(3)
new.pread(4096, 0)
old_too = connect(2)
assert writes(old) and writes(old_too), "a reader or a second connection fences"
new_too = connect(3)
assert not writes(new_too), "the running writer has lost the volume"
assert writes(old) and writes(old_too)
old.shutdown()
old_too.shutdown()
reader = connect(5)
new_too.shutdown()
new.shutdown()
new, new_too = connect(3), connect(3)
assert writes(new) and writes(new_too)
assert not writes(reader), "the older host can still write"
new.shutdown()
new_too.shutdown()
again = connect(2)
assert writes(again)
# The node has ended the silent connection, so it must not block a deletion.
end = time.monotonic() + 20
while clients() != 1:
    assert time.monotonic() < end, "%d connections count" % clients()
    time.sleep(0.1)
os.kill(int(sys.argv[2]), 9)
assert writes(again), "the holder does not survive the loss of the backup"
END
wait_state a solo
[ "$(node_status a .holder.host)" = 127.0.0.2 ] ||
  fail "$(node_status a .holder)"
