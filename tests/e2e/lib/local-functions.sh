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
# write.  A read of the written range waits; nbdkit could reorder that read.
reads_without ()
{
  client "$(python_stop "${pid[$1]}")
new, overlap = os.urandom(4096), nbd.Buffer(4096)
waiting = [start_write(new, at + 4096)]
if '$PROXY' != 'plugin':
    waiting.append(h.aio_pread(overlap, at + 4096))
for _ in range(100):
    assert read(at) == data
assert h.aio_in_flight() == len(waiting)
os.kill(${pid[$1]}, signal.SIGCONT)
for cookie in waiting:
    complete(cookie)
assert len(waiting) == 1 or overlap.to_bytearray() == new"
}

# has_open NAME FILE: does the process NAME have a descriptor of FILE?
has_open ()
{
  [ -n "$(find "/proc/${pid[$1]}/fd" -lname "$(realpath "$2")")" ]
}
