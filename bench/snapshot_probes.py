# SPDX-License-Identifier: BSD-3-Clause
"""What users notice during an operation on snapshots.

Three probes run beside the operation: one polls the status of both nodes, one
is a client that writes, and one writes to a plain file on the same file system
and syncs it.  The last one shows when the disk itself is slow.  That time is
subtracted from each write of the client that overlaps it.  The two maxima alone
would mislead: both nodes share the disk, so a write can meet two of its stalls.
"""

import bisect
import concurrent.futures
import os
import threading
import time
from collections.abc import Callable
from typing import Any

MIB = 1 << 20
CLIENT_AREA = MIB  # the client writes here, at the start of the volume
PERIOD_S = 0.01


Span = tuple[float, float]  # begin and end, in seconds


def _probe(action: Callable[[], object], stop: threading.Event) -> list[Span]:
    spans = []
    while True:
        begun = time.monotonic()
        action()
        spans.append((begun, time.monotonic()))
        # A pause after a slow call would hide a part of the disk's stall.
        if stop.wait(max(0, begun + PERIOD_S - time.monotonic())):
            return spans


def _longest_ms(spans: list[Span]) -> float:
    return max(end - begin for begin, end in spans) * 1e3


def _beyond_disk_ms(write: Span, disk: list[Span]) -> float:
    """Returns the time of WRITE in which no plain write waited for the disk."""
    begin, end = write
    first = max(0, bisect.bisect(disk, write) - 1)
    last = bisect.bisect(disk, (end, end))
    return (end - begin - sum(max(0, min(end, one[1]) - max(begin, one[0]))
                              for one in disk[first:last])) * 1e3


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
    pids = [node.process.pid for node in pair.nodes.values()]
    before = [_reset_peak_memory(pid) for pid in pids]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        disk = pool.submit(_probe, lambda: os.pwrite(plain, bytes(4096), 0),
                           stop)
        status = [pool.submit(_probe, poll, stop) for poll in (
            lambda: pair.status('a'), lambda: pair.status('b'))]
        # The disk is watched from before the client's first write until after
        # its last one.
        try:
            client = with_client and bench.meter.begin_load(
                pair.uri('a'), pair.tools.path('log'), rw='write',
                area=CLIENT_AREA, every=int(PERIOD_S * 1e6), seconds=3600)
            try:
                seconds = operation()
            finally:
                writes = client.end()[1] if client else []
        finally:
            stop.set()
    os.close(plain)
    peaks = [_memory_bytes(pid, 'VmHWM') for pid in pids]
    spans = [(begun, begun + ms / 1e3) for begun, ms, _ in writes]
    return {
        'seconds': seconds,
        'peak_bytes': max(peaks),
        'added_bytes': max(peak - old for peak, old in zip(peaks, before)),
        'status_ms': max(_longest_ms(one.result()) for one in status),
        'write_ms': _longest_ms(spans) if spans else None,
        'disk_ms': _longest_ms(disk.result()),
        'beyond_ms': max((_beyond_disk_ms(span, disk.result())
                          for span in spans), default=None),
    }
