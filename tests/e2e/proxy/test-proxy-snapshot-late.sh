#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A client reads a snapshot from the copy on its own host.  It continues on the
# other node if that copy's disk hangs or a node is frozen, and returns later.
# If both are late, the proxy names the node that it is waiting for.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

SIZE=16M
LOCAL=with-port
snapshot="nbd+unix:///snapshot/base?socket=$dir/proxy.sock"

# reads: the connected client gets the right data.
reads ()
{
  touch "$dir/read"
  wait_for 10 "[ ! -e $dir/read ]"
}

# read_bytes NAME
read_bytes ()
{
  sed -n 's/^rchar: //p' "/proc/${pid[$1]}/io"
}

# reads_from NAME
reads_from ()
{
  local before
  before=$(read_bytes "$1")
  reads && [ "$(read_bytes "$1")" -ge $((before + (1 << 20))) ]
}

stall_problem ()
{
  send_claim "$proxy_uri" stalls | tr _ ' '
}

with_preload eio EIO_FILE="$dir/a.img" start_node a dead=600s
start_node b dead=600s
wait_insync
choose_primary a
head -c 1M /dev/urandom > "$dir/base.raw"
nbdsh "$(node_uri a)" "h.pwrite(open('$dir/base.raw', 'rb').read(), 0)"
ctl a snapshot create base || fail "$(cat "$dir/says")"
start_duetproxy proxy -U "$dir/proxy.sock" timeout=1000 \
  node="$(node_uri b)" node="$(proxied_uri a)"

nbdsh "$snapshot" "
base = open('$dir/base.raw', 'rb').read()
while not os.path.exists('$dir/enough'):
    if os.path.exists('$dir/read'):
        for at in range(0, len(base), 1 << 16):
            assert h.pread(1 << 16, at) == base[at:at + (1 << 16)]
        os.unlink('$dir/read')
    time.sleep(0.02)" &
reader=$!
tracked+=("$reader")
wait_for 30 'reads_from a' || fail 'the copy on this host is not preferred'

echo pread > "$dir/a.img.hang"
reads || fail 'a disk that hangs stops the reader'
grep -q "snapshot/base at $(node_uri a).* left: no answer" "$dir/proxy.log" ||
  fail "the log does not name the late node: $(cat "$dir/proxy.log")"
timeout 20 nbdcopy "$snapshot" "$dir/copy.raw" || fail 'a new reader waits'
cmp -n 1M "$dir/copy.raw" "$dir/base.raw"
rm "$dir/a.img.hang"

kill_nbdkit b STOP
reads || fail 'a frozen node stops the reader'

# Only the node with the late disk answers now.
echo pread > "$dir/a.img.hang"
touch "$dir/read"
report="$(node_uri a).* is late with snapshot/base"
wait_for 30 "stall_problem | grep -q '$report'" ||
  fail "the report does not name the node: $(stall_problem)"
rm "$dir/a.img.hang"
wait_for 30 "[ ! -e $dir/read ]" || fail 'the request was lost'
kill -CONT "${pid[b]}"

# After a restart of its own node, the reader returns to it.
wait_for 30 'reads_from a' || fail 'the reader does not use its own node'
stop_nbdkit a
reads_from b || fail 'the reader has not continued on the other node'
start_node a dead=600s
wait_for 30 'reads_from a' || fail 'the reader does not return to its own host'
touch "$dir/enough"
wait "$reader"
