#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The nodes and the proxy of an idle volume rarely wake up.  A write then finds
# that the primary is frozen, and the backup takes over.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes
choose_primary a
start_proxy
nbdsh "$proxy_uri" "
import glob, os, signal, time

def wake_ups():
    return sum(int(line.split()[1])
               for pid in (${pid[a]}, ${pid[b]}, ${pid[proxy]})
               for path in glob.glob(f'/proc/{pid}/task/*/status')
               for line in open(path) if line.startswith('voluntary_ctxt'))

def wake_ups_per_second():
    began, before = time.monotonic(), wake_ups()
    time.sleep(3)
    return (wake_ups() - before) / (time.monotonic() - began)

h.pwrite(b'1' * 4096, 0)
h.flush()
# A link that is awake causes more than 20.
assert any(0 < wake_ups_per_second() < 12 for _ in range(40)), 'no sleep'
os.kill(${pid[a]}, signal.SIGSTOP)
h.pwrite(b'2' * 4096, 4096)
assert h.pread(4096, 0) == b'1' * 4096
os.kill(${pid[a]}, signal.SIGCONT)"
wait_insync
[ "$(node_state b)" = primary ] || fail 'b has not taken over'
