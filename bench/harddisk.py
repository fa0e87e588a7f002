# SPDX-License-Identifier: BSD-3-Clause
"""Twenty volumes on one hard disk in each host, beside twenty local files.

Each guest commits scattered blocks, first once a second, and then as fast as it
can.  Then all guests fill their working sets, and both hosts crash.  When the
nodes run again, all guests start at once: each opens its disk, reads a block
and commits another one.
"""

import contextlib
import os
import random
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import nbd  # type: ignore

import disk
from servers import DEFAULT_THREADS, Pair, kill_all, wait_for
from slow import slow_disk

MIB = 1 << 20
BLOCK, REGION = 4096, 4 * MIB
REQUEST_MS = 8  # a seek, or a flush
COMMIT_REGIONS = 8
SETTINGS = ('durability=flush', 'clients=one', 'cache=none', 'dead=3s')
PACES = {'paced': 1.0, 'busy': 0.0}  # seconds between a guest's commits
HEAD = ['all guests on one hard disk', 'duet', 'local files']

Results = dict[str, Any]
Commit = Callable[[int], None]  # writes a block at an offset, and flushes it


class Volume(Pair):  # type: ignore[misc]
    """The nodes of a host share its disk and its queue."""

    def path(self, node: str, suffix: str) -> str:
        if suffix == 'img':
            return str(self.tools.path(f'disk-{node}/{self.name}.img'))
        return str(super().path(node, suffix))

    def node_parameters(self, node: str) -> list[str]:
        return [*self.parameters,
                'resync-queue=' + self.tools.path('queue-' + node)]


def connect(uri: str) -> Any:
    client = nbd.NBD()
    client.connect_uri(uri)
    return client


def commit_to_volume(client: Any) -> Commit:
    def commit(offset: int) -> None:
        client.pwrite(os.urandom(BLOCK), offset)
        client.flush()
    return commit


def commit_to_file(fd: int) -> Commit:
    def commit(offset: int) -> None:
        os.pwrite(fd, os.urandom(BLOCK), offset)
        os.fdatasync(fd)
    return commit


def places(size: int) -> list[int]:
    """The first region has the blocks whose writes duet also records."""
    return [at + 64 * BLOCK for at in range(REGION, size, REGION)
            ][:COMMIT_REGIONS]


def run_guest(commit: Commit, size: int, pace_s: float,
              seconds: float) -> list[float]:
    """Returns the time of each commit."""
    due = time.monotonic() + random.uniform(0, pace_s)
    end, waits = due + seconds, []
    while (begun := max(due, time.monotonic())) < end:
        time.sleep(max(0, begun - time.monotonic()))
        commit(random.choice(places(size)))
        waits.append(time.monotonic() - begun)
        due = begun + pace_s
    return waits


def measure_commits(bench: Any, commits: list[Commit], size: int) -> Results:
    seconds, results = 5 * bench.scale.figure_s, {}
    with ThreadPoolExecutor(len(commits)) as pool:
        for name, pace_s in PACES.items():
            guests = [pool.submit(run_guest, commit, size, pace_s, seconds)
                      for commit in commits]
            waits = [wait for guest in guests for wait in guest.result()]
            results[name] = {'per_second': len(waits) / seconds,
                             'longest_s': max(waits)}
    return results


def prepare(commits: list[Commit], size: int) -> None:
    """Writes each block once, so that no measured commit allocates one."""
    for commit in commits:
        for offset in places(size):
            commit(offset)


def measure_files(bench: Any, size: int, spin: Callable[[int], None]
                  ) -> Results:
    with contextlib.ExitStack() as stack:
        commits = []
        for number in range(bench.scale.resyncs):
            fd = os.open(bench.tools.path(f'disk-a/{number}.file'),
                         os.O_RDWR | os.O_CREAT)
            stack.callback(os.close, fd)
            commits.append(commit_to_file(fd))
        prepare(commits, size)
        spin(REQUEST_MS)
        stack.callback(spin, 0)
        results = measure_commits(bench, commits, size)
    return results


def fill_working_set(client: Any, size: int) -> None:
    """A comparison reads all of a region that has any data."""
    for offset in range(0, size, MIB // 4):
        client.pwrite(b'x' * BLOCK, offset)
    client.flush()


def start_guest(uri: str, size: int) -> None:
    client = connect(uri)
    client.pread(BLOCK, random.randrange(size // BLOCK) * BLOCK)
    commit_to_volume(client)(random.randrange(size // BLOCK) * BLOCK)


def measure_crash(bench: Any, volumes: list[Volume]) -> Results:
    """The times count from the start of the first node."""
    kill_all()
    disk.empty_caches([one.path(node, 'img') for one in volumes
                       for node in 'ab'])
    begun = time.monotonic()
    with ThreadPoolExecutor(2 * len(volumes)) as pool:
        list(pool.map(Volume.start_node, volumes * 2,
                      sorted('ab' * len(volumes))))
        uris = [one.start_proxy(beside='a') for one in volumes]
        list(pool.map(start_guest, uris, [one.size for one in volumes]))
        started_s = time.monotonic() - begun
        bench.say('harddisk: waiting for the comparisons')
        # A server ends with the thread that has started it.
        wait_for('all copies are compared',
                 lambda: all(one.is_insync() for one in volumes), 1200, 0.5)
    return {'started_s': started_s, 'compared_s': time.monotonic() - begun}


def measure_volumes(bench: Any, size: int, spin: Callable[[int], None]
                    ) -> Results:
    volumes = [Volume(bench.tools, f'hard{number}', size, SETTINGS,
                      patient=False, threads=DEFAULT_THREADS).start()
               for number in range(bench.scale.resyncs)]
    clients = [connect(one.start_proxy(beside='a')) for one in volumes]
    commits = [commit_to_volume(client) for client in clients]
    prepare(commits, size)
    spin(REQUEST_MS)
    results = measure_commits(bench, commits, size)
    spin(0)
    for client in clients:
        fill_working_set(client, size)
    time.sleep(bench.scale.region_idle_s)
    spin(REQUEST_MS)
    return {**results, **measure_crash(bench, volumes)}


def run(bench: Any) -> Results:
    if os.geteuid() != 0 or not os.path.exists('/dev/fuse'):
        return {'skipped': 'needs root and FUSE'}
    bench.say('harddisk')
    size = bench.scale.area
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(slow_disk(
            bench.tools.build, bench.tools.path('disk-' + node),
            bench.scale.resyncs * size // 8 + 64 * MIB)) for node in 'ab']
        stack.callback(kill_all)

        def spin(request_ms: int) -> None:
            for tell in disks:
                tell(f'delay {request_ms * 1000}')

        results = {'volumes': bench.scale.resyncs, 'bytes': size,
                   'files': measure_files(bench, size, spin),
                   'duet': measure_volumes(bench, size, spin)}
    bench.stop_all()
    return results


def rows(results: Results) -> Iterator[list[str]]:
    """Yields the cells below HEAD."""
    both = results['duet'], results['files']
    for pace, label in ('paced', 'once a second'), ('busy', 'without a pause'):
        yield [f'each commits {label}: commits a second',
               *(f'{one[pace]["per_second"]:.0f}' for one in both)]
        yield [f'each commits {label}: longest wait, s',
               *(f'{one[pace]["longest_s"]:.2f}' for one in both)]
    yield ['after a crash of both hosts: start of the last guest, s',
           f'{both[0]["started_s"]:.0f}', '']
    yield ['after a crash of both hosts: end of the last comparison, s',
           f'{both[0]["compared_s"]:.0f}', '']
