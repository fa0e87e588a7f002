#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A writer keeps its volume while its proxy restarts, even if it does not
# reconnect at once, and across a failover.  It loses the volume if its host is
# frozen.  A proxy that stops after its writer leaves the volume free.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/program-functions.sh

start_nodes clients=one
start_host_proxy alpha
start_host_proxy beta
alpha=$(proxy_uri_of alpha) beta=$(proxy_uri_of beta)
start_program guest "$alpha"
does guest 'put(1, "guest")'
wait_grep ' writer$' "$dir/alpha.state.turn" || fail 'the writer is not saved'

# The proxy stays away for longer than a silent host would keep the volume.
kill_nbdkit alpha
start_program there "$beta"
begins there 'put(1, "there")'
! wait_for 3 "[ -s '$dir/there.said' ]" || fail 'the second writer did not wait'
start_host_proxy alpha
start_program here "$alpha"
does here 'put(1, "here")' EPERM
ends_with there EPERM
does guest "connect('$alpha')"
does guest 'put(1, "again")'

# A refusal survives the restart of the proxy.
wait_grep ' refused$' "$dir/beta.state.turn" || fail 'the refusal is not saved'
kill_nbdkit beta
start_host_proxy beta
does there "connect('$beta')"
does there 'put(1, "there")' EPERM
end_program there

start_program there "$beta"
begins there 'put(1, "there")'
kill_node a
ends_with there EPERM
does guest 'get(1)' again
end_program there
start_node a clients=one
wait_insync

kill_nbdkit alpha STOP
start_program there "$beta"
does there 'put(1, "there")'
kill -CONT "${pid[alpha]}"
does guest 'put(1, "guest")' EIO

kill_program there
stop_nbdkit beta
[[ $(/usr/bin/python3 -c "
import nbd
h = nbd.NBD()
h.set_full_info(True)
h.set_export_name('duet/1:%016x:1:0.%016x:turn=0:defers' % (1, 0))
h.connect_tcp('127.0.0.1', '${nbd_port[$(primary)]}')
print(h.get_export_description())") != *rival=* ]] ||
  fail 'the node still waits for the stopped proxy'
