#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node's local socket serves every kind of request like its NBD port, and only
# to its own user.  A proxy uses it if it exists, and otherwise the port.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

SIZE=128M

local_uri ()
{
  echo "nbd+unix:///?socket=$dir/$1.local"
}

# proxy_is NAME: the primary must show its only client under this name.
proxy_is ()
{
  nbdsh "$proxy_uri" "
import json, subprocess
assert h.pread(4, 4097) == b'duet'
clients = json.loads(subprocess.check_output(
    ['$DUETCTL', '-s', '$dir/$(primary).ctl', 'status', '--json']))['clients']
assert len(clients) == 1 and '$1' in str(clients[0]), clients"
}

for durability in write flush; do
  start_node a durability=$durability
  start_node b durability=$durability
  wait_insync
  first=a second=b # the first client decides
  [ "$(stat -c %a "$dir/a.local")" = 600 ] || fail 'other users can connect'
  nbdsh "$(local_uri "$first")" "
mib = 1 << 20
data = os.urandom(32 * mib)
h.pwrite(data, 1)
h.pwrite(b'duet', 4097, nbd.CMD_FLAG_FUA)
data = data[:4096] + b'duet' + data[4100:]
assert h.pread(len(data), 1) == data
h.trim(mib, 2 * mib)
h.zero(mib, 4 * mib, nbd.CMD_FLAG_NO_HOLE)
h.cache(mib, 0)
h.flush()
assert h.pread(mib, 2 * mib) == h.pread(mib, 4 * mib) == bytes(mib)

# More requests at once than the node takes from one client.
blocks = [nbd.Buffer.from_bytearray(bytearray([n % 251]) * 4096)
          for n in range(2000)]
for start in h.aio_pwrite, h.aio_pread:
    cookies = [start(block, 64 * mib + 4096 * n)
               for n, block in enumerate(blocks)]
    while h.aio_in_flight():
        h.poll(-1)
    assert all(map(h.aio_command_completed, cookies))
    read, blocks = blocks, [nbd.Buffer(4096) for _ in blocks]
assert all(block.to_bytearray() == bytes([n % 251]) * 4096
           for n, block in enumerate(read))

h.set_strict_mode(0)
try:
    h.pread(2, h.get_size() - 1)
    assert False, 'a read beyond the end succeeds'
except nbd.Error as error:
    assert error.errno == 'EINVAL', error

def extents(uri, flags):
    other, found = nbd.NBD(), []
    other.add_meta_context(nbd.CONTEXT_BASE_ALLOCATION)
    other.connect_uri(uri)
    other.block_status(3 * mib, 0, lambda _, at, e, err: found.extend(e), flags)
    return found

for flags, want in (0, [2 * mib, 0, mib, 3]), (nbd.CMD_FLAG_REQ_ONE,
                                               [2 * mib, 0]):
    assert extents('$(local_uri "$first")', flags) == want, flags"
  ! nbdinfo --size "$(local_uri "$second")" 2> /dev/null ||
    fail 'the backup serves'
  identical

  # Bytes that are not NBD end only their own connection.
  head -c 4096 /dev/zero | tr '\0' x |
    socat - "UNIX-CONNECT:$dir/$first.local" > /dev/null 2>&1 || :
  start_proxy state="$dir/proxy.state"
  proxy_is duetproxy
  kill_node "$first"
  nbdsh "$proxy_uri" 'h.pwrite(b"x", 0)'
  proxy_is duetproxy

  # As with a node of an older release, there is no socket.
  stop_nbdkit proxy
  rm "$dir/$second.local"
  rm -f "$dir/proxy.sock"
  start_duetproxy proxy -U "$dir/proxy.sock" state="$dir/proxy.state" \
    node="$(node_uri "$second")?local=$dir/$second.local"
  proxy_is 127.0.0.1
  stop_nbdkit proxy
  stop_node "$second"
  rm -r "$dir"/[ab].img* "$dir"/proxy.state*
done
