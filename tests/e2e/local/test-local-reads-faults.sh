#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A thread of the proxy hangs in the local disk, whose queue is full.  Clients
# reach the other copy, and the proxy can be reloaded, stopped, or killed and
# started again.  After a passing fault, the proxy reads the copy itself again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/local-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

require_command strace
create_disk a ext4 128M 4
free_port http_port
proxy_args=(state="$dir/proxy.state" http="127.0.0.1:$http_port")

# new_pair PARAMETER...: a is the primary, and has its copy on the disk.
new_pair ()
{
  local name
  repair_disk a
  for name in "${!pid[@]}"; do
    kill_nbdkit "$name"
  done
  rm -rf "$dir"/{a.disk/img,b.img,proxy.state}*
  start_node a file="$dir/a.disk/img" meta="$dir/a.disk/img.meta" "$@"
  start_node b "$@"
  wait_insync
  choose_primary a
  start_proxy "${proxy_args[@]}"
}

hang_proxy ()
{
  read_into_hang "$proxy_uri" a "$dir/a.disk/img"
  wait_blocked "${pid[proxy]}"
}

# The old process remains until its disk works.
forget_proxy ()
{
  tracked+=("${pid[proxy]}")
  unset 'pid[proxy]'
}

guard_of_proxy ()
{
  pgrep --parent $$ --runstates R,S --exact duet-guard
}

# Without its node, only the proxy can answer a read.
reads_itself ()
{
  local status=0
  nbdsh "$proxy_uri" "
h.pread(4096, 0)
$(python_stop "${pid[a]}")
cookie = h.aio_pread(nbd.Buffer(4096), 0)
h.poll(1000)
assert h.aio_command_completed(cookie)" || status=$?
  kill_node a CONT
  return $status
}

for cache in none default; do
  echo "cache=$cache: failover and reload"
  new_pair cache=$cache dead=1000
  hang_proxy
  wait_for 60 "[ -e $dir/has-read ]" || fail 'the reads do not reach b'
  wait_blocked "${pid[proxy]}"
  "$BUILD/duetproxy" --reload="${pid[proxy]}"
  forget_proxy
  pid[proxy]=$(< "$dir/proxy.pid")
  reader_ends 0
  repair_disk a
  wait_for 10 "[ ! -e /proc/${tracked[-1]} ]" || fail 'the old process remains'
  client 'h.flush()'
  kill -TERM "${pid[proxy]}"
  wait_for 10 "! is_alive ${pid[proxy]}"
  unset 'pid[proxy]'
done

for signal in TERM KILL; do
  echo "SIG$signal and a new start"
  new_pair dead=600s cache=default
  hang_proxy
  wait_for 10 guard_of_proxy
  kill -$signal "${pid[proxy]}"
  reader_ends 3
  wait_for 10 '! guard_of_proxy'
  wait_blocked "${pid[proxy]}"
  forget_proxy
  # Unlike start_proxy, this does not remove the old socket.
  start_duetproxy proxy -U "$dir/proxy.sock" node="$(proxied_uri a)" \
    node="$(proxied_uri b)" "${proxy_args[@]}"
  repair_disk a
  client 'h.flush()'
done

echo 'the disk answers again'
hang_proxy
wait_for 10 guard_of_proxy
repair_disk a
reader_ends 0
wait_for 10 '! guard_of_proxy' || fail 'the guard remains'
wait_for 20 reads_itself || fail 'the proxy no longer reads the copy'
stop_nbdkit proxy

new_pair dead=600s cache=none
for fault in io_uring_setup:error=EPERM io_uring_enter:error=EAGAIN; do
  echo "$fault"
  stop_nbdkit proxy
  rm "$dir/proxy.log"
  start_proxy
  strace -f -e trace=${fault%:*} -e inject=$fault -p "${pid[proxy]}" \
    2> "$dir/strace.log" &
  tracer=$!
  tracked+=("$tracer")
  wait_for 10 "grep -q attached $dir/strace.log" || fail 'strace has failed'
  wait_for 20 "client 'read(at)' &&
    [ \$(grep -c INJECTED $dir/strace.log) -gt 1 ]"
  kill "$tracer"
  wait "$tracer" || :
  rm "$dir/strace.log"
  wait_for 20 reads_itself || fail 'the proxy no longer reads the copy'
  [ "$(grep -c 'io_uring' "$dir/proxy.log")" = 1 ] ||
    fail 'the proxy does not report the fault once'
done
stop_nbdkit proxy
