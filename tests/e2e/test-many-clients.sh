#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# More clients come than a node has file descriptors for: who is served goes on
# being served, the peer can come back, a proxy that returns gets in, status and
# log say why others do not, the log stays short, and when they have gone others
# get in.
. "$(dirname "$0")/functions.sh"
. tests/e2e/volume-functions.sh

require_command prlimit
run_in=(prlimit --nofile=60:300) # the soft limit is no limit
start_node a
start_node b
wait_insync
run_in=()
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite(b"x" * 512, 0)'
wait_primary

# start_hogs CODE: python that takes all places of $first and keeps them.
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

# proxy_returns BYTE: after a crash, to a node that has no place for others.
proxy_returns ()
{
  kill_nbdkit proxy
  run_in=("${@:2}")
  start_proxy state="$dir/proxy.state"
  run_in=()
  [ $# = 1 ] || crowd_proxy
  nbdsh "$proxy_uri" "h.pwrite(b'$1' * 512, 0)"
}

# The program lets others in, too, when it has no place for more.
crowd_proxy ()
{
  [ "$PROXY" = program ] || return 0
  start_hogs '
for i in range (30):
    hogs.append (socket.socket (socket.AF_UNIX))
    hogs[-1].connect (sys.argv[3])'
  wait_for 20 'grep -q "clients must wait.*LimitNOFILE" "$dir/proxy.log"'
}

warns () { node_status "$first" '.warnings[]' | grep -q "$1"; }

# They connect, and say nothing.  Greeted or turned away: one that still waits
# would take the proxy's place when that comes anew.
start_hogs '
for i in range (200):
    hogs.append (socket.create_connection (("127.0.0.1", int (sys.argv[1]))))
for hog in hogs:
    try:
        hog.recv (1)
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

# They are served.  The last places are not for them.
start_hogs '
connect_up_to (200)
assert 20 < len (hogs) < 200, len (hogs)'
kill_node "$second"
proxy_returns w
kill "$hogs"
wait_for 20 'nbdsh "$(node_uri "$first")" "h.pread(1, 0)"'
stop_node "$first"

# There are descriptors enough, and as many connections as a node can have.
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
