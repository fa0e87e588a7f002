# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# limit-functions.sh: nodes and proxies at a limit of tasks.  Source this after
# volume-functions.sh.  The limit is RLIMIT_NPROC, which needs no cgroup, and
# also applies to the threads of libraries and of io_uring.

require_command prlimit setpriv

# The limit does not apply to root.  So the servers run as another user, who may
# still use the test's files.
as_user=()
[ "$(id -u)" != 0 ] ||
  as_user=(setpriv --reuid=65534 --inh-caps=+dac_override
           --ambient-caps=+dac_override)
run_in=("${as_user[@]}")

# A node keeps one each for metadata, log, chunks, and four for its local
# socket.  With etcd or on a block device, it keeps one more.
kept_threads=7

# Prints the number of threads that run jobs in the process PID.
job_threads ()
{
  cat "/proc/$1/task/"*/comm 2> /dev/null | grep -c duet-job
}

# limit_tasks NAME...: from now on, these processes can start no thread.
# Returns when their spare threads have ended, which takes three seconds.
limit_tasks ()
{
  local name
  for name; do
    "${as_user[@]}" prlimit --pid "${pid[$name]}" --nproc=1:
  done
  for name; do
    wait_for 10 "[ \$(job_threads ${pid[$name]}) -le $kept_threads ]" ||
      fail "$name keeps $(job_threads "${pid[$name]}") threads for jobs"
  done
}

# write_beside_hang FILE STATEMENT: waits until a call on the primary's FILE
# hangs.  The nbdsh STATEMENT must then succeed.  Lets the call continue.
write_beside_hang ()
{
  wait_for 20 "[ -e $1.hangs ]" || fail "no call hangs on $1"
  nbdsh "$proxy_uri" "$2"
  [ "$(node_status "$first" .state)" = primary ] ||
    fail "$(node_status "$first" .reason)"
  rm "$1.hang"
}

# use_volume BYTE: sends each kind of request through the proxy, many at a time.
# Afterwards, the first 64 KiB consist of BYTE.
use_volume ()
{
  timeout 60 /usr/bin/python3 - "$proxy_uri" "$1" << 'END' ||
import nbd, sys
h = nbd.NBD()
h.add_meta_context('base:allocation')
h.connect_uri(sys.argv[1])
data = bytes([int(sys.argv[2])]) * 65536
buffer = nbd.Buffer.from_bytearray(bytearray(data))
cookies = []
for i in range(8):
    cookies += [h.aio_pwrite(buffer, i << 20, flags=i % 2 * nbd.CMD_FLAG_FUA),
                h.aio_zero(65536, (i << 20) + 65536),
                h.aio_trim(65536, (i << 20) + 131072), h.aio_flush()]
for cookie in cookies:
    while not h.aio_command_completed(cookie):
        h.poll(-1)
h.pwrite(data[:100], 7)
# For a direct read of unflushed data, io_uring wants a thread of the kernel.
for i in range(8):
    assert h.pread(131072, i << 20) == data + bytes(65536)
h.block_status(1 << 20, 0, lambda *_: 0)
h.flush()
END
    fail "the requests have failed, or do not end"
}
