#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With etcd, a node whose place a clone has taken gives advice that works, also
# after a restart.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

DURABILITY='write' # with etcd, clients=any needs this

# start_copy [PARAMETER...]: starts c, a copy of b, on the host of b.
start_copy ()
{
  rm -f "$dir/c.ctl"
  at b start_plugin c --ip-addr="${address[b]}" --port=10810 file="$dir/c.img" \
    control="$dir/c.ctl" listen="${address[b]}:7101" insecure=yes \
    peer="${address[a]}:7100" "$@"
}

# advises CAUSE
advises ()
{
  wait_for 10 "node_status c .reason | grep '$1.*remove the witness'" ||
    fail "$(node_status c .reason)"
  ! "$DUETCTL" -s "$dir/c.ctl" promote --force || fail 'etcd was ignored'
}

make_network 1
start_etcd
# No node may continue alone during the test.
node_args=(insecure=yes arbiter=etcd etcd="$etcd_urls" dead=10s lease=20s
           grace=60s)
restart_node a
restart_node b
wait_insync
# A copy of a running node's file counts as replaced, unlike a cloned disk.  So
# b stops first, at a time when a cannot continue alone.
kill_nodes
restart_node b
stop_node b
cp -a "$dir/b.img" "$dir/c.img"
cp -a "$dir/b.img.duet" "$dir/c.img.duet"
restart_node a
restart_node b
wait_insync
start_copy "${node_args[@]:1}"
advises 'in place of this one'
kill_nodes
stop_nbdkit c
start_copy "${node_args[@]:1}"
advises 'was restarted'

stop_nbdkit c
start_copy
"$DUETCTL" -s "$dir/c.ctl" promote --force
wait_state c solo
