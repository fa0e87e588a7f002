# SPDX-License-Identifier: BSD-3-Clause
"""What users notice during an operation on snapshots.

Three probes run beside the operation: one polls the status of both nodes, one
is a client that writes, and one writes to a plain file on the same file system
and syncs it.  The last one shows how long the disk itself takes.
"""

import concurrent.futures
import os
import threading
import time
from collections.abc import Callable
from typing import Any

MIB = 1 << 20
CLIENT_AREA = MIB  # the client writes here, at the start of the volume
PERIOD_S = 0.01


def _longest_ms(action: Callable[[], object], stop: threading.Event) -> float:
    longest = 0.0
    while True:
        begun = time.monotonic()
        action()
        longest = max(longest, time.monotonic() - begun)
        if stop.wait(PERIOD_S):
            return longest * 1e3


def _memory_bytes(pid: int, key: str) -> int:
    with open(f'/proc/{pid}/status', encoding='ascii') as lines:
        return next(int(line.split()[1]) * 1024 for line in lines
                    if line.startswith(key))


def _reset_peak_memory(pid: int) -> int:
    """Returns the memory that the process uses now."""
    with open(f'/proc/{pid}/clear_refs', 'w', encoding='ascii') as file:
        file.write('5')
    return _memory_bytes(pid, 'VmRSS')


def observe(bench: Any, pair: Any, operation: Callable[[], float],
            with_client: bool = True) -> dict[str, float | None]:
    """Runs OPERATION, which returns its time in seconds, beside the probes.
    Memory is that of the node that needs more."""
    stop = threading.Event()
    plain = os.open(pair.tools.path('probe'),
                    os.O_WRONLY | os.O_CREAT | os.O_DSYNC)
    os.pwrite(plain, bytes(4096), 0)
    client = with_client and bench.meter.begin_load(
        pair.uri('a'), pair.tools.path('log'), rw='write', area=CLIENT_AREA,
        every=int(PERIOD_S * 1e6), seconds=3600)
    pids = [node.process.pid for node in pair.nodes.values()]
    before = [_reset_peak_memory(pid) for pid in pids]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        disk = pool.submit(_longest_ms,
                           lambda: os.pwrite(plain, bytes(4096), 0), stop)
        status = [pool.submit(_longest_ms, poll, stop) for poll in (
            lambda: pair.status('a'), lambda: pair.status('b'))]
        try:
            seconds = operation()
        finally:
            stop.set()
            writes = client.end()[1] if client else []
    os.close(plain)
    peaks = [_memory_bytes(pid, 'VmHWM') for pid in pids]
    return {
        'seconds': seconds,
        'peak_bytes': max(peaks),
        'added_bytes': max(peak - old for peak, old in zip(peaks, before)),
        'status_ms': max(one.result() for one in status),
        'write_ms': max((write[1] for write in writes), default=None),
        'disk_ms': disk.result(),
    }
