# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# local-functions.sh: a client for the tests of the local socket's paths.
# Sourced after volume-functions.sh.

# client CODE: runs CODE in nbdsh on the proxy, after the block `data` was
# written at the offset `at`, and read once.
client ()
{
  nbdsh "$proxy_uri" "
def complete(cookie):
    end = time.monotonic() + 60
    while not h.aio_command_completed(cookie):
        assert time.monotonic() < end, 'a request hangs'
        h.poll(100)
def read(offset, length=4096):
    buffer = nbd.Buffer(length)
    complete(h.aio_pread(buffer, offset))
    return buffer.to_bytearray()
def start_write(block, offset):
    return h.aio_pwrite(nbd.Buffer.from_bytearray(bytearray(block)), offset)
data, at = os.urandom(4096), 5 << 20
h.pwrite(data, at)
assert read(at) == data
$1"
}

# start_patient_pair [PARAMETER...]: a is the primary, and no timeout expires.
start_patient_pair ()
{
  start_nodes dead=600s "$@"
  choose_primary a
}

# reads_without NAME: the proxy reads while this node is frozen, also beside a
# write.  A read of the written range waits.
reads_without ()
{
  client "$(python_stop "${pid[$1]}")
new, overlap = os.urandom(4096), nbd.Buffer(4096)
waiting = [start_write(new, at + 4096), h.aio_pread(overlap, at + 4096)]
for _ in range(100):
    assert read(at) == data
assert h.aio_in_flight() == len(waiting)
os.kill(${pid[$1]}, signal.SIGCONT)
for cookie in waiting:
    complete(cookie)
assert overlap.to_bytearray() == new"
}

# has_open NAME FILE: does the process NAME have a descriptor of FILE?
has_open ()
{
  [ -n "$(find "/proc/${pid[$1]}/fd" -lname "$(realpath "$2")")" ]
}

# read_into_hang URI DISK FILE: starts a client, whose pid is $reader.  It lets
# DISK (slow-disk-functions.sh) with the copy FILE hang, and sends more reads
# than the disk's queue takes.  When it has the right data, it creates
# $dir/has-read.  It reads again when $dir/read-again exists.  If it is
# disconnected, it exits with 3.
read_into_hang ()
{
  rm -f "$dir"/{hangs,has-read,read-again}
  nbdsh "$1" "
import pathlib
data, offsets = os.urandom(4096), range(0, 16 << 20, 1 << 20)
for offset in offsets:
    h.pwrite(data, offset)
h.flush()
image = os.open('$3', os.O_RDONLY)
os.posix_fadvise(image, 0, 0, os.POSIX_FADV_DONTNEED)
os.close(image)
h.pread(4096, 0)
pathlib.Path('$dir/$2.fuse/control').write_text('hang r')
buffers = [nbd.Buffer(4096) for _ in offsets]
cookies = list(map(h.aio_pread, buffers, offsets))
pathlib.Path('$dir/hangs').touch()
try:
    for cookie in cookies:
        while not h.aio_command_completed(cookie):
            h.poll(-1)
    assert all(buffer.to_bytearray() == data for buffer in buffers)
    pathlib.Path('$dir/has-read').touch()
    while not os.path.exists('$dir/read-again'):
        h.poll(50)
    assert h.pread(4096, 0) == data
except nbd.Error:
    sys.exit(3)" &
  reader=$!
  tracked+=("$reader")
  wait_for 30 "[ -e $dir/hangs ]" || fail 'the client has not begun to read'
}

# wait_blocked PID: until a thread hangs in the kernel.  With cache=default,
# that is the loop's thread.  With cache=none, it can also be one of io_uring.
wait_blocked ()
{
  wait_for 10 "grep -h ') D ' /proc/$1/task/*/stat" ||
    fail 'no thread of the proxy hangs'
}

# reader_ends STATUS
reader_ends ()
{
  local status=0
  touch "$dir/read-again"
  wait_for 30 "! is_alive $reader" || fail 'the client still waits'
  wait "$reader" || status=$?
  [ $status = "$1" ] || fail "the client has ended with $status"
}
