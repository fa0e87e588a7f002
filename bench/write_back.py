# SPDX-License-Identifier: BSD-3-Clause
"""Measures what write-back=yes gains, with the hosts and client of disk.py."""

import shutil
from collections.abc import Iterator
from typing import Any

import commits
import disk
import hosts
import lines

JOBS = ('write-1', 'sequence', 'commit-8', 'commit')
HEAD = ['rate with write-back, relative to none', 'link without a delay',
        'delayed link']
Results = dict[str, Any]


def measure(bench: Any, link: lines.Namespaces, data: int) -> Results:
    hosts.write_key(bench.tools)
    with (disk.duet_target(bench, link, data) as duet,
          disk.duet_target(bench, link, data, write_back=True) as cached):
        results = disk.measure(bench, {'duet': duet, 'write-back': cached},
                               data, JOBS)
    link.close()
    bench.stop_all()
    return results


def run(bench: Any) -> Results:
    why = next((f'no {name}' for name in ('fincore', 'qemu-img')
                if not shutil.which(name)),
               None) or hosts.missing() or lines.missing()
    if why:
        bench.say(f'write_back: skipped: {why}')
        return {'skipped': why}
    near = measure(bench, hosts.Cable(bench, is_limited=False),
                   8 * bench.scale.area)
    line = lines.Line(bench)
    line.set_delay(commits.DELAY)
    return {'near': near, 'round_trip_ms': line.round_trip_ms(),
            'delayed': measure(bench, line, bench.scale.area)}


def rows(results: Results) -> Iterator[list[str]]:
    """Yields the cells below HEAD."""
    for key in JOBS:
        gains = (disk.relative(results[link], key, 'write-back', 'duet')
                 for link in ('near', 'delayed'))
        yield [disk.JOBS[key].label, *(f'{gain:.1f}' for gain in gains)]


def summary(results: Results) -> str:
    return ('The delayed link has a round trip of '
            f'{results["round_trip_ms"]:.1f} ms.')
