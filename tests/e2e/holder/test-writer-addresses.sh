#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# All connections from one TCP address are one writer, and another address is a
# second one.  On a node's unix socket, each process is a writer of its own.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/program-functions.sh

LOCAL=yes start_nodes clients=one
choose_primary a
free_port port
start_duetproxy proxy -i 127.0.0.1 -p "$port" node="$(proxied_uri a)" \
  node="$(proxied_uri b)"

start_program first "$port" 127.0.0.2
start_program same "$port" 127.0.0.2
start_program other "$port" 127.0.0.3
does first 'put(1, "first")'
does same 'put(1, "same")'
does other 'put(1, "other")' EPERM
end_program first
end_program same

socket="nbd+unix:///?socket=$dir/a.local"
start_program reader "$socket"
does reader 'get(1)' same
start_program first "$socket"
start_program second "$socket"
does first 'put(1, "first")'
does second 'put(1, "second")' EPERM
does reader 'get(1)' first

# The writer is the process, and not the connection that has written.
does first 'globals().update(old=h)'
does first "connect('$socket')"
does first 'old.shutdown()'
start_program third "$socket"
does third 'put(1, "third")' EPERM
end_program first
does reader 'put(1, "reader")'
