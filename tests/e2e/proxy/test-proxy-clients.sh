#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One client of duetproxy cannot disturb the others.  The test has clients that
# violate the NBD protocol, that do not read their replies, and that disconnect
# with writes in flight.  Such writes are still carried out.  No request depends
# on the proxy's timer.  Running in the background, -r and -p work as in nbdkit.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxy-functions.sh
. tests/e2e/lib/volume-functions.sh

start_server a
[ -n "$SAN" ] || run_in=(env LD_PRELOAD="$BUILD/tests/preload-timer.so")
start_test_proxy a
run_in=()
nbd_python "
import socket, struct, time
MIB = 1 << 20
path = '$dir/proxy.sock'

def raw (flags = 3):
    s = socket.socket (socket.AF_UNIX)
    s.connect (path)
    assert s.recv (18) == b'NBDMAGICIHAVEOPT' + b'\0\3'
    s.sendall (struct.pack ('>I', flags))
    return s

def whole (s, length):
    data = b''
    while len (data) < length:
        more = s.recv (length - len (data))
        assert more
        data += more
    return data

def open_raw ():
    s = raw ()
    s.sendall (b'IHAVEOPT' + struct.pack ('>II', 1, 0))
    assert struct.unpack ('>QH', whole (s, 10))[0] == 64 * MIB
    return s

def request (command, offset, length, cookie = 1, flags = 0):
    return struct.pack ('>IHHQQI', 0x25609513, flags, command, cookie,
                        offset, length)

def is_hung_up (s):
    s.settimeout (20)
    try:
        return s.recv (1) == b''
    except ConnectionResetError:
        return True

data = os.urandom (4 * MIB)
h.pwrite (data, 0)

# Protocol violations: in the client flags, in an option, and in a request.
for stranger, words in ((raw (64), b''), (raw (), b'GET / HTTP/1.1\r\n\r\n'),
                        (open_raw (), b'GET / HTTP/1.1\r\n\r\n')):
    if words:
        stranger.sendall (words)
    assert is_hung_up (stranger)

# A client requests 256 MiB and does not read the replies.
slow = open_raw ()
for i in range (256):
    slow.sendall (request (0, 0, MIB, i))
for i in range (500):
    at = i * 4096
    assert h.pread (4096, at) == data[at:at + 4096]
with open ('/proc/$(cat "$dir/proxy.pid")/status') as status:
    resident = [int (l.split ()[1]) for l in status if l.startswith ('VmRSS')]
assert '$SAN' or resident[0] < 200 << 10, resident
for i in range (256):
    head = whole (slow, 16)
    assert head[:8] == bytes.fromhex ('6744669800000000'), head
    assert whole (slow, MIB) == data[:MIB]
slow.close ()

# A client sends writes and NBD_CMD_DISC at once, without waiting for replies.
hasty = open_raw ()
hasty.sendall (b''.join (request (1, 8 * MIB + i * 512, 512, i) + b'%512d' % i
                         for i in range (100)) + request (2, 0, 0))
assert len (whole (hasty, 1600)) == 1600
assert is_hung_up (hasty)
for i in range (100):
    assert h.pread (512, 8 * MIB + i * 512) == b'%512d' % i

# Invalid requests get the NBD error codes, and the connection stays open.
odd = open_raw ()
for what, error in ((request (0, 64 * MIB, 1), 22), (request (99, 0, 1), 22),
                    (request (1, 64 * MIB - 1, 2) + b'ab', 28),
                    (request (0, 0, 1 << 31), 22), (request (3, 0, 0), 0)):
    odd.sendall (what)
    assert struct.unpack ('>II', whole (odd, 16)[:8])[1] == error, what"
[ "$(grep -c 'broke the NBD protocol' "$dir/proxy.log")" = 3 ] ||
  fail 'the log does not report the three protocol violations'

# A stale socket from a crash is replaced.  A socket in use is refused.
kill_nbdkit proxy
start_duetproxy proxy -r -U "$dir/proxy.sock" "node=$(server_uri a)"
nbd_python 'assert h.is_read_only ()
assert h.can_df () and h.can_multi_conn ()'
if "$BUILD/duetproxy" -U "$dir/proxy.sock" "node=$(server_uri a)" \
     2> "$dir/says"; then
  fail 'a second proxy started on the same socket'
fi
grep -q 'running process listens' "$dir/says" || fail "$(cat "$dir/says")"
stop_nbdkit proxy

# Run in the background, on a TCP port.
port=${nbd_port[a]}
"$BUILD/duetproxy" -i 127.0.0.1 -p "$port" -P "$dir/back.pid" \
  "node=$(server_uri a)"
wait_for 10 '[ -s "$dir/back.pid" ]'
tracked+=("$(cat "$dir/back.pid")")
nbdsh "nbd://127.0.0.1:$port" 'assert h.get_size () == 64 << 20'
kill -TERM "$(cat "$dir/back.pid")"
wait_for 10 '! is_alive "$(cat "$dir/back.pid")"'
