#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After the announcement of a migration, the next program on that host replaces
# the running writer.  The announcement survives a restart of the proxy.  It
# ends with that program's first write, or with the program.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/program-functions.sh


announce ()
{
  [[ $(send_claim "$1" incoming) == *state=done* ]] || fail 'no announcement'
}

start_nodes clients=one
start_host_proxy alpha
start_host_proxy beta
alpha=$(proxy_uri_of alpha) beta=$(proxy_uri_of beta)
start_program source "$alpha"
does source 'put(1, "source")'

# The migration is cancelled.
announce "$beta"
start_program destination "$beta"
does destination 'get(1)' source
does source 'put(1, "still")'
end_program destination
start_program mistake "$beta"
does mistake 'put(1, "mistake")' EPERM
end_program mistake

announce "$beta"
start_program destination "$beta"
does destination 'get(1)' still
wait_grep '^incoming ' "$dir/beta.state.turn" || fail 'nothing is saved'
kill_nbdkit beta
start_host_proxy beta
does destination "connect('$beta')"
does destination 'put(1, "moved")'
does source 'put(1, "source")' EIO
start_program mistake "$beta"
does mistake 'put(1, "mistake")' EPERM

# QEMU also migrates within one host.
announce "$beta"
does destination 'put(1, "before")'
start_program upgraded "$beta"
does upgraded 'put(1, "after")'
does destination 'put(1, "before")' EPERM
