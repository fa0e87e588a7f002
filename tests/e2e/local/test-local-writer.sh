#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The loop of the local socket carries out the writes of a steady writer itself.
# If such a write hangs, further requests and new clients are served.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/local-functions.sh

with_preload eio EIO_FILE="$dir/a.img" start_patient_pair
start_proxy timeout=600s
client "
import glob, pathlib
hang, hangs = pathlib.Path('$dir/a.img.hang'), pathlib.Path('$dir/a.img.hangs')

# The preloaded library sleeps while a call hangs.
def loop_sleeps():
    for task in map(pathlib.Path, glob.glob('/proc/${pid[a]}/task/*')):
        try:
            if ((task / 'comm').read_text() == 'duet-local\n' and
                    'nanosleep' in (task / 'wchan').read_text()):
                return True
        except OSError:
            pass  # the thread has ended
    return False

def hang_a_write():
    for _ in range(5):
        h.pwrite(data, at + 8192)
    hang.write_text('pwrite')
    cookie = start_write(data, at + 8192)
    while not hangs.exists():
        h.poll(1)
    return cookie

def further_request():
    complete(h.aio_cache(4096, at))

def new_client():
    other = nbd.NBD()
    other.connect_uri('nbd+unix:///?socket=$dir/a.local')
    assert other.pread(4096, at) == data
    other.shutdown()

# On a busy machine, the writer is not always steady enough.
end = time.monotonic() + 120
for event in further_request, new_client, further_request:
    was_in_loop = False
    while not was_in_loop:
        assert time.monotonic() < end, 'the loop never carries out a write'
        cookie = hang_a_write()
        was_in_loop = loop_sleeps()
        event()
        hang.unlink()
        complete(cookie)
        hangs.unlink()
h.flush()"
identical
