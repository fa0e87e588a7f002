#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# More clients connect than a node has file descriptors for.  Connected clients
# are still served, and the peer and a restarted proxy can still connect.  The
# status and the log say why other clients are refused, and the log stays short.
# When the excess clients have disconnected, new ones are accepted.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command prlimit
run_in=(prlimit --nofile=60:300) # a node raises its soft limit
start_node a
start_node b
wait_insync
run_in=()
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 512, 0)'
wait_primary

# start_hogs CODE: runs the Python CODE in the background, and keeps the
# connections that it opens.  CODE uses them to fill $first or the proxy.
start_hogs ()
{
  rm -f "$dir/here"
  /usr/bin/python3 -c "
import nbd, socket, sys, time
hogs = []
def connect_up_to (most):
    while len (hogs) < most:
        hogs.append (nbd.NBD ())
        try:
            hogs[-1].connect_uri (sys.argv[2])
        except nbd.Error:
            break
$1
open ('$dir/here', 'w').close ()
time.sleep (600)" "${nbd_port[$first]}" "$(node_uri "$first")" \
    "$dir/proxy.sock" &
  hogs=$!
  tracked+=("$hogs")
  wait_for 20 '[ -e "$dir/here" ]'
}

# proxy_returns BYTE [COMMAND...]: kills and restarts the proxy, which must be
# able to write although the node refuses other clients.  With COMMAND, the
# proxy runs under COMMAND and is flooded with connections too.
proxy_returns ()
{
  kill_nbdkit proxy
  run_in=("${@:2}")
  start_proxy state="$dir/proxy.state"
  run_in=()
  [ $# = 1 ] || crowd_proxy
  nbdsh "$proxy_uri" "h.pwrite(b'$1' * 512, 0)"
}

# Uses up duetproxy's file descriptors with silent connections.  duetproxy must
# still accept a new client afterwards.
crowd_proxy ()
{
  start_hogs '
for i in range (30):
    hogs.append (socket.socket (socket.AF_UNIX))
    hogs[-1].connect (sys.argv[3])'
  wait_for 20 'grep -q "clients must wait.*LimitNOFILE" "$dir/proxy.log"'
}

warns () { node_status "$first" '.warnings[]' | grep -q "$1"; }

# These clients connect and send nothing.  Each waits for the NBD greeting or
# its refusal, before the next one connects.  Otherwise a queued one would take
# the slot that the killed proxy frees.  And nbdkit takes three descriptors for
# a client before it asks the plugin.  If a burst uses them up, it leaves the
# sockets of the last clients open without an answer.
start_hogs '
for i in range (200):
    hogs.append (socket.create_connection (("127.0.0.1", int (sys.argv[1]))))
    try:
        hogs[-1].recv (1)
    except ConnectionResetError:
        pass'
wait_for 20 'grep -q "a client is refused.*LimitNOFILE" "$dir/$first.log"'
warns 'clients are refused.*LimitNOFILE' ||
  fail "no warning: $(node_status "$first" .warnings)"
kill_node "$second"
nbdsh "$proxy_uri" 'h.pwrite(b"y" * 512, 0)'
strangers=$hogs
proxy_returns z prlimit --nofile=60:60
start_node "$second"
wait_insync
lines=$(wc -l < "$dir/$first.log")
[ "$lines" -lt 1000 ] || fail "$lines lines in the log"
kill "$strangers"
wait_for 20 'nbdsh "$(node_uri "$first")" "h.pread(1, 0)"'

# These clients complete the handshake.  They must not get the last slots, which
# are reserved for proxies.
start_hogs '
connect_up_to (200)
assert 20 < len (hogs) < 200, len (hogs)'
kill_node "$second"
proxy_returns w
kill "$hogs"
wait_for 20 'nbdsh "$(node_uri "$first")" "h.pread(1, 0)"'
stop_node "$first"

# Now there are enough descriptors, but the node's connection limit is reached.
start_node "$first" -t1
start_node "$second" -t1
wait_insync
nbdsh "$proxy_uri" 'h.pwrite(b"v" * 512, 0)'
wait_primary
start_hogs '
connect_up_to (1024)
assert len (hogs) < 1024'
warns 'the connection limit is nearly reached' ||
  fail "no warning: $(node_status "$first" .warnings)"
proxy_returns u
