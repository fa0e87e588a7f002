# SPDX-License-Identifier: BSD-3-Clause
"""Snapshots of large volumes: does the work depend only on the changed data?

Volumes of 1 and 10 TiB get the same data and the same changes, and 25 or 250
snapshots.  Each operation is timed beside the probes of snapshot_probes.py.  A
full run needs room for four times the data.  BENCH=quick uses little data.
"""

import os
import random
import shutil
import statistics
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import nbd  # type: ignore

from snapshot_probes import CLIENT_AREA, observe
from snapshots import PIECE, Snapshots

MIB, GIB, TIB = 1 << 20, 1 << 30, 1 << 40
SIZES = (TIB, 10 * TIB)
REQUEST_MAX = 4 * GIB - PIECE
DEPTH = 8
REPEATS = 49  # of the commands that take milliseconds
ROLLBACKS = 5  # each creates a snapshot, and 250 are there already
OPERATIONS = {
    'list': 'list',
    'changes': 'changes since the oldest',
    'rollback': 'rollback to the oldest',
    'delete': 'delete one, until its space is free',
    'discard': 'discard the whole volume',
    'purge': 'then delete all, until their space is free',
}


class Amounts(NamedTuple):
    data: int
    extent: int   # the data is spread over the volume in such extents
    changes: int  # spread over the data, and over the snapshots
    counts: tuple[int, int]


FULL = Amounts(10 * GIB, 64 * MIB, 100 * MIB, (25, 250))
AMOUNTS = {'quick': Amounts(128 * MIB, 8 * MIB, 20 * MIB, (25, 250)),
           'smoke': Amounts(4 * MIB, MIB, 2 * MIB, (1, 10))}


def timed(action: Callable[..., object], *args: object) -> float:
    begun = time.monotonic()
    action(*args)
    return time.monotonic() - begun


class Volume:
    """One pair, and the operations that are measured on it."""

    def __init__(self, bench: Any, amounts: Amounts, size: int) -> None:
        self.bench = bench
        self.amounts = amounts
        self.pair = bench.tools.pair('scale', size).start()
        self.snapshots = Snapshots(self.pair)
        self.undo: list[str] = []  # the snapshots that rollbacks have created

    def send(self, start: Callable[[Any, int], int], offsets: list[int],
             depth: int = DEPTH) -> None:
        """Calls START for each offset, with DEPTH requests in flight."""
        handle = nbd.NBD()
        handle.connect_uri(self.pair.uri('a'))
        cookies = []
        for offset in offsets:
            while handle.aio_in_flight() >= depth:
                handle.poll(-1)
            cookies.append(start(handle, offset))
        while handle.aio_in_flight():
            handle.poll(-1)
        for cookie in cookies:
            handle.aio_command_completed(cookie)
        handle.shutdown()

    def write(self, length: int, offsets: list[int]) -> None:
        data = nbd.Buffer.from_bytearray(bytearray(os.urandom(length)))
        self.send(lambda handle, at: int(handle.aio_pwrite(data, at)), offsets)

    def prepare(self, count: int) -> None:
        data, extent, changes, _ = self.amounts
        stride = self.pair.size // (data // extent) // MIB * MIB

        def place(offset: int) -> int:
            number, within = divmod(offset, extent)
            return int(CLIENT_AREA + number * stride + within)

        self.write(MIB, [0, *map(place, range(0, data, MIB))])
        changed = random.Random(1).sample(range(0, data, PIECE),
                                          changes // PIECE)
        for number in range(count):
            self.snapshots.command('create', f's{number}')
            self.write(PIECE, [place(at) for at in changed[number::count]])

    def repeat(self, *args: str) -> float:
        return statistics.median(timed(self.snapshots.run, 'snapshot', *args)
                                 for _ in range(REPEATS))

    def roll_back(self) -> float:
        """Rolls back and undoes that, in turn."""
        def back_to(name: str) -> None:
            self.undo.append(self.snapshots.run(
                'snapshot', 'rollback', name,
                '--from=' + self.pair.uri('a')).split()[-1])

        return statistics.median(
            timed(back_to, self.undo[0] if turn % 2 else 's0')
            for turn in range(ROLLBACKS))

    def delete(self, names: list[str], left_bytes: int) -> None:
        for name in names:
            self.snapshots.command('delete', name)
        self.bench.wait_for(
            'the space of deleted snapshots is free',
            lambda: self.snapshots.used_bytes() <= left_bytes, 300)

    def delete_one(self) -> float:
        """No other snapshot needs what the later rollbacks have saved."""
        freed = 2 * self.amounts.changes * 9 // 10
        return statistics.median(
            timed(self.delete, [self.undo.pop(1)],
                  self.snapshots.used_bytes() - freed)
            for _ in range(ROLLBACKS - 2))

    def discard(self) -> float:
        """Sends all requests at once, as the kernel does.  Omits the area of
        the probe's client, whose writes would have to wait for their turn."""
        size = self.pair.size
        return timed(lambda: self.send(
            lambda handle, at: int(handle.aio_trim(min(REQUEST_MAX, size - at),
                                                   at)),
            list(range(CLIENT_AREA, size, REQUEST_MAX)), depth=128))

    def measure(self, count: int) -> dict[str, Any]:
        self.prepare(count)
        names = [f's{number}' for number in range(count)]
        operations: dict[str, Callable[[], float]] = {
            'list': lambda: self.repeat('list', '--json'),
            'changes': lambda: self.repeat('changes', 's0', '--json'),
            'rollback': self.roll_back,
            'delete': self.delete_one,
            'discard': self.discard,
            'purge': lambda: timed(lambda: self.delete(names + self.undo, 0)),
        }
        figures = {}
        for name, operation in operations.items():
            self.bench.say(f'snapshot_scale: {name}')
            # A volume refuses clients while it is rolled back.
            figures[name] = observe(self.bench, self.pair, operation,
                                    with_client=name != 'rollback')
            figures[name]['in_sync'] = self.pair.is_insync()
        return figures


def run(bench: Any) -> dict[str, Any]:
    amounts = AMOUNTS.get(bench.mode, FULL)
    needed = 4 * amounts.data + GIB
    if shutil.disk_usage(bench.tools.folder).free < needed:
        return {'skipped': f'needs {needed // GIB} GiB of free space'}
    runs = []
    for size in SIZES:
        for count in amounts.counts:
            bench.say(f'snapshot_scale: {size // TIB} TiB, {count} snapshots')
            runs.append({'size': size, 'count': count, 'operations':
                         Volume(bench, amounts, size).measure(count)})
            bench.stop_all()
    return {'data_bytes': amounts.data, 'changed_bytes': amounts.changes,
            'runs': runs}


# -------------------------------------------------------------------- reports

def goals(part: Any) -> Iterator[tuple[str, float, str, float]]:
    """Yields (what, value, unit, upper bound)."""
    if 'skipped' in part:
        return
    small_few, small_many, large_few, large_many = (
        one['operations'] for one in part['runs'])
    for name, label in OPERATIONS.items():
        for what, bound, pairs in (
                ('size', 1.5, ((large_few, small_few),
                               (large_many, small_many))),
                ('snapshots', 10, ((small_many, small_few),
                                   (large_many, large_few)))):
            yield (f'{label}: time with ten times the {what}',
                   max(more[name]['seconds'] / less[name]['seconds']
                       for more, less in pairs), 'x', bound)
    figures = [one for each in part['runs']
               for one in each['operations'].values()]
    yield ('slowest status during these operations',
           max(one['status_ms'] for one in figures), ' ms', 1000)
    yield ("longest write during them, beyond the disk's own time",
           max(one['beyond_ms'] for one in figures
               if one['beyond_ms'] is not None), ' ms', 100)
    yield ('operations after which the nodes were out of sync',
           sum(not one['in_sync'] for one in figures), '', 0)


def _title(one: Any) -> str:
    return f'{one["size"] // TIB} TiB, {one["count"]} snapshots'


def table(part: Any) -> tuple[list[str], list[list[str]]]:
    """Returns (head, rows) with the time and a node's peak memory."""
    def cell(figures: Any) -> str:
        seconds = figures['seconds']
        took = f'{seconds:.1f} s' if seconds >= 1 else f'{seconds * 1e3:.0f} ms'
        return f'{took}, {figures["peak_bytes"] / MIB:.0f} MiB'

    return ['operation', *map(_title, part['runs'])], [
        [label, *(cell(one['operations'][name]) for one in part['runs'])]
        for name, label in OPERATIONS.items()]


def probe_table(part: Any) -> tuple[list[str], list[list[str]]]:
    def row(figures: Any) -> list[str]:
        return [f'{figures["added_bytes"] / MIB:.1f}', *(
            '-' if figures[key] is None else f'{figures[key]:.1f}'
            for key in ('status_ms', 'write_ms', 'disk_ms', 'beyond_ms'))]

    return ['operation', 'volume', 'added memory, MiB', 'slowest status, ms',
            'longest write, ms', "the disk's own, ms", 'beyond the disk, ms'], [
        [name, _title(one), *row(one['operations'][name])]
        for name in OPERATIONS for one in part['runs']]
