#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If the start of a local read hangs, the proxy goes on serving, fails over, and
# refuses a live upgrade.  If io_uring is refused, the node does the reads.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/local-functions.sh
. tests/e2e/lib/writer-functions.sh

require_command strace

start_patient_pair cache=default
start_fragile_proxy timeout=40s state="$dir/proxy.state"
# The proxy's two threads change their roles each time.
for name in a b; do
  echo pread > "$dir/$name.img.hang"
  client 'h.flush()'
  [ -e "$dir/$name.img.hangs" ] || fail 'no read hangs'
  ! "$BUILD/duetproxy" --reload="${pid[proxy]}" || fail 'the reload succeeds'
  grep 'does not answer a read' "$dir/proxy.log" || fail 'no reason is logged'
  kill_node $name
  client 'h.flush()'
  rm "$dir/$name.img.hang"
  wait_for 10 "! has_open proxy $dir/$name.img" || fail 'the read never ends'
  start_node $name dead=600s cache=default
  wait_insync
  reads_without "$(peer_of $name)"
done
stop_nbdkit proxy
stop_node a
stop_node b
rm -r "$dir"/[ab].img*

start_patient_pair cache=none
! grep 'cache=none has no effect' "$dir/a.log" || skip 'no direct I/O here'
for call in io_uring_setup io_uring_enter; do
  rm "$dir/proxy.log"
  start_proxy
  strace -f -e trace=$call -e inject=$call:error=EPERM -p "${pid[proxy]}" \
    2> "$dir/$call.log" &
  tracer=$!
  tracked+=("$tracer")
  wait_for 10 "grep -q attached $dir/$call.log" || fail 'strace has failed'
  client 'assert read(at) == data'
  kill "$tracer"
  wait "$tracer" || :
  stop_nbdkit proxy
  [ "$(grep -c 'io_uring cannot be used' "$dir/proxy.log")" = 1 ] ||
    fail "the proxy does not say once that $call fails"
done
