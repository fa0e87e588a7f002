#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A proxy that starts beside a single node does not make that copy count as
# written.  After a crash, it flushes the writes of a client that may return.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

uri="nbd+unix:///?socket=$dir/alpha.sock"

start_host_proxy ()
{
  start_duetproxy alpha -U "$dir/alpha.sock" state="$dir/alpha.state" \
    node="$(proxied_uri a)" node="$(proxied_uri b)"
}

flushes ()
{
  node_status a .requests.flush.count
}

start_nodes clients=one durability=flush
start_host_proxy
nbdsh "$uri" "h.pwrite(b'1' * 4096, 0); h.flush()"
ctl a switchover --to=this || fail "$(cat "$dir/says")"
stop_nbdkit alpha
kill_node b
start_host_proxy
nbdsh "$uri" 'h.pread(4096, 0)'
wait_state a solo
[ "$(node_status a .written_alone)" = false ] || fail 'a has only been read'

mkfifo "$dir/awake"
exec {awake}<> "$dir/awake"
nbdsh "$uri" "h.pwrite(b'2' * 4096, 0)
$(python_stop "${pid[alpha]}")
open('$dir/written', 'w').close()
open('$dir/awake').readline()" &
tracked+=($!)
wait_for 20 '[ -e "$dir/written" ]' || fail 'the write has no reply'
[ "$(node_status a .written_alone)" = true ] || fail 'a has written alone'
kill_nbdkit alpha
before=$(flushes)
start_host_proxy
wait_for 20 '(($(flushes) > before))' || fail 'the new proxy does not flush'
echo >&"$awake"
