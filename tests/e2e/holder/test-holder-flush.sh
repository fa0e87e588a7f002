#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# durability=flush with clients=one and arbiter=etcd.  After a power failure of
# everything, one node serves all flushed writes alone.  A proxy never sends the
# unflushed writes of an ended program again in the turn of a new one.  It does
# send those of a running program again if a resync has removed them.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

# on PROXY CODE
on ()
{
  nbdsh "nbd+unix:///?socket=$dir/$1.sock" "$2"
}

start_host_proxy ()
{
  at c1 start_duetproxy "$1" -U "$dir/$1.sock" state="$dir/$1.state" \
    node="$(proxied_uri a)" node="$(proxied_uri b)"
}

boot ()
{
  with_lossy_disk "$1" restart_node "$1"
}

make_network 1
start_etcd
node_args+=(clients=one insecure=yes durability=flush flush-every=3600)
boot a
boot b
wait_insync
start_host_proxy alpha
start_host_proxy beta

echo 'A power failure, after which one node returns'
on alpha "h.pwrite(b'1' * 65536, 0); h.flush(); h.pwrite(b'2' * 4096, 65536)"
kill_nbdkit alpha
kill_node a STOP
cut_power b
cut_power a
# The unflushed write is torn.  It looks as if a superblock had been changed.
printf 2%.0s {1..512} | dd of="$dir/a.img" bs=4096 seek=16 conv=notrunc,sync \
  status=none
boot a
wait_for 20 'grep -q "may have changed" "$dir/a.log"' || fail 'no false alarm'
start_host_proxy alpha
on alpha "assert h.pread(65536, 0) == b'1' * 65536; h.pwrite(b'3' * 4096, 0)"
wait_state a solo
# A copy that may have been changed replaces its peer only after a command.
boot b
wait_state b diverged
ctl b discard --yes || fail "$(cat "$dir/says")"
wait_insync 60
identical

echo 'A program is killed, and its proxy hangs with an unflushed write'
on alpha "import os
h.pwrite(b'4' * 4096, 0)
$(python_stop "${pid[alpha]}")
os._exit(0)"
on beta "h.pwrite(b'5' * 4096, 0); h.flush()"
cut_power a
cut_power b
kill -CONT "${pid[alpha]}"
on alpha "assert h.pread(4096, 0) == b'5' * 4096" &
reader=$!
boot a
boot b
wait "$reader" || fail 'an old write has replaced that of the other host'
wait_insync 60
identical

echo 'A host hangs with an unflushed write, and a resync removes that write'
wait_primary
mkfifo "$dir/awake"
exec {awake}<> "$dir/awake"
on alpha "h.pwrite(b'6' * 65536, 0)
open('$dir/written', 'w').close()
open('$dir/awake').readline()
assert h.pread(65536, 0) == b'6' * 65536" &
reader=$!
tracked+=("$reader")
wait_for 20 '[ -e "$dir/written" ]' || fail 'the write has no reply'
kill_nbdkit alpha STOP
kill_node "$first" STOP
cut_power "$second"
boot "$second"
wait_state "$second" solo
kill -CONT "${pid[$first]}"
wait_insync 60
# The proxy must return to the process that has acknowledged the write.
kill_node "$second"
wait_state "$first" solo
kill -CONT "${pid[alpha]}"
echo >&"$awake"
wait "$reader" || fail 'an acknowledged write is lost'
