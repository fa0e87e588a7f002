#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A rollback to a snapshot from before a resize restores the old size.  Both
# nodes and the running proxy have that size, also after the nodes are
# restarted.  The volume can then grow again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command nbdcopy nbdinfo
SIZE=16M
mib=1048576

rollback ()
{
  ctl a snapshot rollback "$@" --from="$(node_uri a)" --from="$(node_uri b)" ||
    fail "$(cat "$dir/says")"
}

# has_size MIB: waits until both nodes and the proxy report this size.
has_size ()
{
  local node
  for node in a b; do
    wait_for 10 "[ \"\$(node_status $node .size_bytes)\" = $(($1 * mib)) ]" ||
      fail "$node has $(node_status "$node" .size_bytes) bytes, not $1 MiB"
  done
  wait_for 10 "[ \"\$(nbdinfo --size '$proxy_uri')\" = $(($1 * mib)) ]" ||
    fail "the proxy shows $(nbdinfo --size "$proxy_uri") bytes, not $1 MiB"
}

is_now ()
{
  nbdcopy "$proxy_uri" "$dir/now.raw"
  cmp "$dir/now.raw" "$1" || fail "the volume differs from $1"
}

start_node a
start_node b
start_proxy
nbdsh "$proxy_uri" 'h.pwrite(os.urandom(8 << 20), 1 << 20)'
wait_insync
nbdcopy "$proxy_uri" "$dir/small.raw"
ctl a snapshot create small || fail "$(cat "$dir/says")"

# The added range is large and almost empty.  The rollback must not read it all.
ctl a resize 64G || fail "$(cat "$dir/says")"
wait_for 10 "[ \"\$(nbdinfo --size '$proxy_uri')\" = $((64 << 30)) ]"
nbdsh "$proxy_uri" 'h.pwrite(os.urandom(1 << 20), 5 << 20)
h.pwrite(b"partition table", (64 << 30) - 512)
h.pwrite(os.urandom(1 << 20), 40 << 30)'
began=$(now_ms)
rollback small
echo "the rollback took $(($(now_ms) - began)) ms"
safety=$(awk '/^To undo that: duetctl snapshot rollback / { print $7 }' \
           "$dir/says")
grep -q 'has 16 MiB again' "$dir/says" || fail "$(cat "$dir/says")"
has_size 16
is_now "$dir/small.raw"
! nbdsh "$proxy_uri" 'h.set_strict_mode(0); h.pwrite(b"x" * 512, 16 << 20)' \
  2> /dev/null || fail 'a client can write beyond the end'

# A new snapshot has the smaller size too.  The size survives a restart.
ctl a snapshot create after || fail "$(cat "$dir/says")"
[ "$(nbdinfo --size "$(node_uri b)/snapshot/after")" = $((16 * mib)) ] ||
  fail 'the snapshot is larger than the volume'
stop_node b
stop_node a
start_node a
start_node b
wait_insync
has_size 16
is_now "$dir/small.raw"

grep -q 'has shrunk from 64 GiB to 16 MiB' "$dir"/[ab].log ||
  fail 'no log reports the smaller size'

# The volume grows again, within its data files.  The added range is zeros.
wait_primary
ctl "$first" resize 24M || fail "$(cat "$dir/says")"
has_size 24
cp "$dir/small.raw" "$dir/grown.raw"
truncate -s 24M "$dir/grown.raw"
is_now "$dir/grown.raw"
ctl_refused 'can only grow' "$first" resize 20M

# Undo the rollback while b is down.  b gets the large size when it returns.
[ "$first" = a ] || ctl a switchover || fail "$(cat "$dir/says")"
wait_state a primary
kill_node b
nbdsh "$proxy_uri" 'h.pread(512, 0)'
wait_state a solo
"$DUETCTL" -s "$dir/a.ctl" snapshot rollback "$safety" \
  --from="$(node_uri a)" > "$dir/says" 2>&1 || fail "$(cat "$dir/says")"
start_node b
wait_insync
wait_for 10 "[ \"\$(node_status b .size_bytes)\" = $((64 << 30)) ]" ||
  fail "b has $(node_status b .size_bytes) bytes"
nbdsh "$proxy_uri" 'assert h.get_size() == 64 << 30
assert h.pread(15, (64 << 30) - 512) == b"partition table"'

# The volume shrinks while the proxy has no session, and the nodes answer a bit
# later than its first client connects.  True if that client gets the new size.
first_client_gets_size ()
{
  : > "$dir/proxy.log"
  stop_node b
  stop_node a
  wait_grep 'cannot be reached' "$dir/proxy.log" || fail 'the session stays'
  kill_nbdkit proxy STOP
  start_node a
  start_node b
  wait_insync
  wait_primary
  ctl "$first" snapshot rollback small --no-undo \
    --from="$(node_uri "$first")" || fail "$(cat "$dir/says")"
  kill_node a STOP
  kill_node b STOP
  kill_nbdkit proxy CONT
  /usr/bin/python3 -c "
import nbd, os, signal, threading
for node in ${pid[a]}, ${pid[b]}:
    threading.Timer(0.1, os.kill, (node, signal.SIGCONT)).start()
h = nbd.NBD()
h.connect_uri('$proxy_uri')
assert h.get_size() == 16 << 20, h.get_size()"
}

# The proxy waits only half a second for a node, which a busy machine can miss.
for attempt in {1..5}; do
  ! first_client_gets_size || break
  ((attempt < 5)) || fail 'the first client gets the old size'
  has_size 16
  ctl "$first" resize 24M || fail "$(cat "$dir/says")"
  has_size 24
done
is_now "$dir/small.raw"
