#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Large writes reach the local node in shared memory, which is returned when the
# volume is idle.  If the node has not answered a write, its memory never
# changes again, whatever happens to the proxy.  The node checks each position.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/local-functions.sh

require_root # for /proc/PID/map_files

# new_pair PARAMETER...: a is the primary, and the proxy gets the PARAMETERs.
new_pair ()
{
  local name
  for name in "${!pid[@]}"; do
    kill_nbdkit "$name"
  done
  rm -rf "$dir"/{a.img,b.img,proxy.state}*
  start_nodes
  choose_primary a
  start_proxy state="$dir/proxy.state" "$@"
}

# arena_client CODE: like client.  `arena` is the memory that node a has mapped.
arena_client ()
{
  client "
import signal, subprocess
mib = 1 << 20
def arenas(pid):
    with open(f'/proc/{pid}/maps') as maps:
        return [line.split() for line in maps if 'duet-writes' in line]
def until(what, condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, what
        h.poll(50)
until('a has no single arena', lambda: len(arenas(${pid[a]})) == 1)
(place, mode, *_), = arenas(${pid[a]})
assert mode == 'r--s', mode
arena = os.open(f'/proc/${pid[a]}/map_files/{place}', os.O_RDONLY)
$1"
}

# keeps_memory CODE: CODE runs while the frozen node a has a write to answer.
keeps_memory ()
{
  arena_client "h.flush()
$(python_stop "${pid[a]}")
large = os.urandom(mib)
cookie = start_write(large, 0)
until('the write is not shared', lambda: large in os.pread(arena, 8 * mib, 0))
before = os.pread(arena, 8 * mib, 0)
$1
assert os.pread(arena, 8 * mib, 0) == before, 'the memory has changed'"
}

echo 'writes of many sizes, and an idle volume'
new_pair
arena_client "
sizes = [mib, 4096, mib // 2, mib + 1, 32 * mib, 1, 3 * mib - 512, mib, mib]
blocks = [os.urandom(size) for size in sizes]
for cookie in [start_write(block, sum(sizes[:n]))
               for n, block in enumerate(blocks)]:
    complete(cookie)
h.flush()
assert os.fstat(arena).st_blocks * 512 > 32 * mib
for name in 'ab':
    with open(f'$dir/{name}.img', 'rb') as image:
        assert image.read(sum(sizes)) == b''.join(blocks), name
until('the memory is not returned', lambda: os.fstat(arena).st_blocks == 0)"

echo 'a failover'
keeps_memory "
complete(cookie)
for n in range(1, 9):
    h.pwrite(os.urandom(mib), n * mib)
    h.flush()
assert read(0, mib) == large
assert len(arenas(${pid[proxy]})) == len(arenas(${pid[b]})) == 1"
kill_node a CONT
wait_insync
identical
wait_for 10 "! grep duet-writes /proc/${pid[a]}/maps" ||
  fail 'a keeps the memory of the old session'

echo 'a request that is given up'
new_pair give-up=2s timeout=600s
keeps_memory "$(python_stop "${pid[b]}")
for cookie in cookie, None:
    try:
        complete(cookie or start_write(os.urandom(mib), mib))
        assert False, 'a write succeeds without a node'
    except nbd.Error as error:
        assert error.errno == 'EIO', error"

echo 'a reload, and a kill'
new_pair
keeps_memory "
subprocess.run(['$DUETPROXY', '--reload=${pid[proxy]}'], check=True)
complete(cookie)
h.pwrite(os.urandom(mib), mib)
assert read(0, mib) == large
os.kill(${pid[proxy]}, signal.SIGKILL)
until('the proxy lives', lambda: not os.path.exists('/proc/${pid[proxy]}/exe'))"
wait_nbdkit proxy || :

echo 'wrong positions, and memory that can shrink'
new_pair
stop_nbdkit proxy
/usr/bin/python3 - "$dir/a.local" <<'END'
import errno, fcntl, os, socket, struct, sys

def offer(seals):
    """Returns the open connection, or None if the memory is refused."""
    node = socket.socket(socket.AF_UNIX)
    node.connect(sys.argv[1])
    node.recv(18, socket.MSG_WAITALL)
    node.sendall(struct.pack('>I', 3))
    memory = os.memfd_create('test', os.MFD_ALLOW_SEALING)
    os.write(memory, bytes(8188) + b'duet')
    fcntl.fcntl(memory, fcntl.F_ADD_SEALS, seals)
    def reply():
        *_, kind, length = struct.unpack('>QIII',
                                         node.recv(20, socket.MSG_WAITALL))
        if length:
            node.recv(length, socket.MSG_WAITALL)
        return kind
    socket.send_fds(node, [b'IHAVEOPTduet' + bytes(4)], [memory])
    if reply() != 1:
        return None
    node.sendall(b'IHAVEOPT' + struct.pack('>II', 7, 6) + bytes(6))
    assert (reply(), reply()) == (3, 1)
    return node

assert offer(0) is None
node = offer(fcntl.F_SEAL_SHRINK)
for position in 8189, 2**64 - 1, 8188:
    error = 0 if position == 8188 else errno.EINVAL
    node.sendall(struct.pack('>IHHQQIQ', 0x25609513, 1 << 15, 1, 0, 0, 4,
                             position))
    assert struct.unpack('>IIQ', node.recv(16, socket.MSG_WAITALL))[1] == error
END
[ "$(head -c 4 "$dir/b.img")" = duet ] || fail 'the valid write is missing'
