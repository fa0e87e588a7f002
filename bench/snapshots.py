# SPDX-License-Identifier: BSD-3-Clause
"""Cost of snapshots and backups: compares a pair with them to one without.

After a snapshot, the first write to a piece (64 KiB) has to save the old
content (copy-on-write).  So first writes and later writes are measured
separately.
"""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from typing import Any

PIECE = 64 * 1024
DEPTHS = (1, 32)
STATES = {
    'deleted': 'its only snapshot was deleted',
    'first': 'a snapshot, first write to a piece',
    'kept': 'a snapshot, later writes',
    'noted': 'a snapshot, released: first write to a piece',
    'released': 'a snapshot, released: later writes',
}
PAUSES = 5  # snapshots per round in pauses()


class Snapshots:
    """Runs duetctl's snapshot and backup commands on one pair."""

    def __init__(self, pair: Any) -> None:
        self.pair = pair
        self.program = os.path.join(pair.tools.build, 'duetctl')

    def run(self, *args: str) -> str:
        return subprocess.run(
            [self.program, '-s', self.pair.path('a', 'ctl'), *args],
            stdout=subprocess.PIPE, text=True, check=True).stdout

    def command(self, action: str, name: str) -> Any:
        return json.loads(self.run('snapshot', action, name, '--json'))

    def used_bytes(self) -> int:
        """Returns the disk space that snapshots use on both nodes."""
        total = 0
        for node in 'ab':
            for file in os.scandir(self.pair.path(node, 'img.snapshots')):
                if not file.name.endswith('.old'):
                    continue
                # The node deletes files in the background.
                with contextlib.suppress(FileNotFoundError):
                    total += file.stat().st_blocks * 512
        return total

    def backup(self, folder: str, name: str, node: str,
               *args: str) -> dict[str, float]:
        file = os.path.join(folder, name + '.qcow2')
        begun = time.monotonic()
        self.run('backup', name, file, '--from=' + self.pair.uri(node), *args)
        return {'seconds': time.monotonic() - begun,
                'bytes': os.stat(file).st_blocks * 512}


def compare(bench: Any, plain: Any, pair: Any, first: bool,
            seed: int) -> dict[int, list[Any]]:
    """Returns {depth: [figures without snapshots, figures with snapshots]}.

    If FIRST is true, the writes are so few that a piece is rarely written
    twice.  Otherwise the load runs for a fixed time.
    """
    area = bench.scale.area
    limit: dict[str, Any] = ({'count': max(area // PIECE // 16, 32)} if first
                             else {'seconds': bench.scale.slice_s})
    result = {}
    for depth in DEPTHS:
        figures = {}
        for which in (plain, pair) if seed % 2 else (pair, plain):
            figures[which] = bench.meter.load(
                which.uri('a'), rw='write', area=area, depth=depth,
                seed=seed * 100 + depth, **limit)
        result[depth] = [figures[plain], figures[pair]]
    return result


def writes(bench: Any, plain: Any, pair: Any) -> dict[str, Any]:
    """{state: {depth: [[figures without, figures with] of each round]}}"""
    snapshots = Snapshots(pair)
    results: dict[str, Any] = {
        state: {depth: [] for depth in DEPTHS} for state in STATES}
    for turn in range(1, bench.scale.rounds + 1):
        bench.say(f'snapshots: round {turn} of {bench.scale.rounds}')

        def measure(state: str, seed: int = turn) -> None:
            figures = compare(bench, plain, pair, state in ('first', 'noted'),
                              seed)
            for depth, both in figures.items():
                results[state][depth].append(both)

        snapshots.command('create', 'one')
        measure('first')
        bench.fill(pair.uri('a'), bench.scale.area)
        measure('kept')
        snapshots.command('release', 'one')
        bench.wait_for("the snapshot's space is freed", lambda:
                       snapshots.used_bytes() < bench.scale.area // 8)
        measure('released')
        snapshots.command('create', 'two')
        snapshots.command('release', 'two')
        measure('noted')
        snapshots.command('delete', 'two')
        snapshots.command('delete', 'one')
        bench.wait_for('all snapshot space is freed',
                       lambda: snapshots.used_bytes() == 0)
        measure('deleted')
    return results


def pauses(bench: Any, pair: Any, depth: int) -> list[float]:
    """Returns the longest write latency (ms) during each snapshot creation."""
    snapshots = Snapshots(pair)
    load = bench.meter.begin_load(
        pair.uri('a'), pair.tools.path('log'), rw='write', depth=depth,
        area=bench.scale.area, seconds=600)
    moments = []
    for number in range(PAUSES * bench.scale.rounds):
        time.sleep(0.05)
        begun = time.monotonic()
        snapshots.command('create', f'p{number}')
        moments.append((begun, time.monotonic()))
        snapshots.command('delete', f'p{number}')
    requests = load.end()[1]
    return [max(took for at, took, _ in requests
                if at <= end and at + took / 1e3 >= begin)
            for begin, end in moments]


def p99_ms(load: Any) -> float:
    took = sorted(request[1] for request in load.end()[1])
    return float(took[len(took) * 99 // 100])


def backups(bench: Any, pair: Any, folder: str) -> dict[str, Any]:
    """Measures a full backup, and an incremental backup after 1% of the pieces
    were written.  Also measures a client's latency before and during a backup.
    """
    snapshots = Snapshots(pair)
    log = pair.tools.path('log')
    client = {'rw': 'write', 'area': bench.scale.area, 'depth': 4,
              'seconds': 600}
    p99 = {}
    snapshots.command('create', 'day1')
    # Write each piece once, so that copy-on-write does not affect the latency.
    bench.fill(pair.uri('a'), bench.scale.area)
    load = bench.meter.begin_load(pair.uri('a'), log, **client)
    time.sleep(bench.scale.slice_s * 4)
    p99['idle'] = p99_ms(load)
    for node, name in (('b', 'standby'), ('a', 'primary')):
        load = bench.meter.begin_load(pair.uri('a'), log, **client)
        snapshots.backup(folder, 'day1', node)
        p99[name] = p99_ms(load)
        os.unlink(os.path.join(folder, 'day1.qcow2'))
    snapshots.command('delete', 'day1')
    snapshots.command('create', 'day1')
    full = snapshots.backup(folder, 'day1', 'b')
    pieces = pair.size // PIECE
    bench.meter.load(pair.uri('a'), rw='write', count=max(pieces // 100, 1))
    snapshots.command('create', 'day2')
    part = snapshots.backup(folder, 'day2', 'b', '--since=day1')
    return {'size': pair.size, 'full': full, 'part': part, 'p99_ms': p99}


def run(bench: Any) -> dict[str, Any]:
    tools, scale = bench.tools, bench.scale
    plain = tools.pair('plain', scale.area).start()
    pair = tools.pair('kept', scale.area).start()
    for which in (plain, pair):
        bench.fill(which.uri('a'), scale.area)
    results: dict[str, Any] = {'writes': writes(bench, plain, pair)}
    plain.stop()
    results['pauses_ms'] = {depth: pauses(bench, pair, depth)
                            for depth in (4, 32)}
    pair.stop()
    bench.say('snapshots: backups')
    pair = tools.pair('backup', 4 * scale.area).start()
    bench.fill(pair.uri('a'), pair.size)
    # Real backups go to another machine's disk, so use memory if there is room.
    memory = '/dev/shm'
    if not os.access(memory, os.W_OK) or (
            shutil.disk_usage(memory).free < 2 * pair.size):
        memory = tools.folder
    with tempfile.TemporaryDirectory(dir=memory) as folder:
        results['backups'] = backups(bench, pair, folder)
    bench.stop_all()
    return results
