# SPDX-License-Identifier: BSD-3-Clause
"""A guest that never flushes, on two disks that need milliseconds per request.

The guest writes scattered blocks as fast as it may.  The result has its rate,
its longest wait in an undisturbed second, and its pause in a switchover.
"""

import contextlib
import os
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from measure import longest, spread
from servers import Failure, Pair

MIB = 1 << 20
AREA = 128 * MIB
DEPTH = 4
QUEUE = 32  # requests that a disk accepts at a time
SETTINGS = ('durability=flush', 'clients=one', 'cache=none')

Results = dict[str, Any]


@contextlib.contextmanager
def slow_disk(build: str, place: str, size: int = 2 * AREA
              ) -> Iterator[Callable[[str], None]]:
    """Mounts a new disk at PLACE.  Yields a function that sends commands."""
    fuse = place + '.fuse'

    def tell(command: str) -> None:
        with open(fuse + '/control', 'w', encoding='ascii') as control:
            control.write(command + '\n')

    os.mkdir(place)
    os.mkdir(fuse)
    with tempfile.NamedTemporaryFile(dir='/dev/shm') as image:
        image.truncate(size)
        device = subprocess.check_output(
            [os.path.join(build, 'tests', 'tool-slow-disk'), fuse, image.name,
             str(QUEUE), str(os.getpid())], text=True).strip()
    try:
        subprocess.run(['mkfs.ext4', '-q', '-b', '4096', device], check=True)
        subprocess.run(['mount', '-o', 'noinit_itable', device, place],
                       check=True)
        yield tell
    finally:
        subprocess.run(['umount', '--lazy', place], check=False)
        tell('end')
        os.rmdir(place)
        while os.path.ismount(fuse):
            time.sleep(0.01)
        os.rmdir(fuse)


class SlowPair(Pair):  # type: ignore[misc]
    """Each node has its files on a disk of its own."""

    def path(self, node: str, suffix: str) -> str:
        if suffix == 'img':
            return str(self.tools.path(f'disk-{node}/img'))
        return str(super().path(node, suffix))


def switch_over(bench: Any, pair: Any) -> None:
    first, _ = pair.wait_primary()
    done = subprocess.run(
        [os.path.join(bench.tools.build, 'duetctl'), '-s',
         pair.path(first, 'ctl'), 'switchover'],
        capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure('switchover: ' + done.stderr)


def measure(bench: Any, pair: Any, uri: str) -> Results:
    load = bench.meter.begin_load(uri, bench.tools.path('slow.requests'),
                                  area=AREA, depth=DEPTH, seconds=3600)
    calm, switchovers = [], []
    for _ in range(2 * bench.scale.rounds - 1):
        time.sleep(bench.scale.figure_s)
        began = time.monotonic()
        calm.append((began - min(1, bench.scale.figure_s), began))
        switch_over(bench, pair)
        time.sleep(0.2)  # until the proxy has found the new primary
        switchovers.append((began, time.monotonic()))
    figures, requests = load.end()
    return {
        'per_second': figures['per_second'],
        'calm_ms': spread([longest(requests, *one) for one in calm]),
        'pause_ms': spread([longest(requests, *one) for one in switchovers])}


def run(bench: Any) -> Results:
    """{milliseconds per request: figures}"""
    if os.geteuid() != 0 or not os.path.exists('/dev/fuse'):
        return {'skipped': 'needs root and FUSE'}
    results = {}
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(
            slow_disk(bench.tools.build, bench.tools.path('disk-' + node)))
            for node in 'ab']
        pair = SlowPair(bench.tools, 'slow', AREA, SETTINGS, patient=False)
        stack.callback(pair.stop)
        uri = pair.start().start_used_proxy()
        bench.fill(uri, AREA)
        for request_ms in bench.scale.request_ms:
            bench.say(f'slow: {request_ms} ms for a request')
            for tell in disks:
                tell(f'delay {request_ms * 1000}')
            results[str(request_ms)] = measure(bench, pair, uri)
    bench.stop_all()
    return results
