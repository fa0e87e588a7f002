#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Compares the throughput of two builds of duet.

Usage: make bench-compare WITH=FOLDER [ROUNDS=20] [DIR=FOLDER]

WITH is the build folder of another checkout.  DIR is the folder for the data
files.  Both builds do each job directly after each other, so that a change in
the machine's speed affects both.  Each round starts new servers, because the
speed of a server depends on where its files and threads were placed.
"""

import math
import os
import signal
import statistics
import sys
import tempfile

from jobs import job_list
from run import SCALES, Bench
from servers import Failure, Tools, kill_all

JOBS = ('write-1', 'write-32', 'write-8x16', 'seqwrite', 'read-1', 'read-32',
        'seqread', 'mixed')
PATHS = ('direct', 'proxy')
LEAST_ROUNDS = 6  # fewer rounds give no interval with 95 % confidence

# For each job and path, the throughput of this build relative to the other one.
Ratios = dict[tuple[str, str], float]


def interval(values: list[float]) -> tuple[float, float]:
    """Returns a range that contains the true median with 95 % confidence.

    This is the sign test, which assumes no particular distribution.
    """
    count, ordered = len(values), sorted(values)
    skip = 0
    while sum(math.comb(count, i) for i in range(skip + 2)) / 2**count <= 0.025:
        skip += 1
    return ordered[skip], ordered[-1 - skip]


def start_volume(bench: Bench, build: str, name: str) -> dict[str, str]:
    """Starts two nodes and a proxy of BUILD.  Returns the URI of each path."""
    pair = Tools(build, bench.tools.folder).pair(name, bench.scale.area).start()
    bench.fill(pair.uri('a'), bench.scale.area)
    return {'direct': pair.uri('a'), 'proxy': pair.start_used_proxy()}


def measure_round(bench: Bench, other: str, number: int) -> Ratios:
    builds = [('this', bench.tools.build), ('other', other)]
    if number % 2 == 0:
        builds.reverse()
    volumes = {name: start_volume(bench, build, name) for name, build in builds}
    ratios: Ratios = {}
    for job in JOBS:
        options = dict(job_list()[job][1], area=bench.scale.area, seed=number,
                       seconds=bench.scale.slice_s, warm=bench.scale.warm_s)
        for path in PATHS:
            speed = {name: bench.meter.load(uris[path], **options)['per_second']
                     for name, uris in volumes.items()}
            ratios[job, path] = (speed['this'] / speed['other']
                                 if speed['other'] > 0 else math.inf)
    bench.stop_all()
    return ratios


def describe(ratios: list[float]) -> str:
    low, high = interval(ratios)
    verdict = ', slower' if high < 1 else ', faster' if low > 1 else ''
    median = statistics.median(ratios)
    return f'{median:.2f}x ({low:.2f} to {high:.2f}){verdict}'


def print_table(other: str, rounds: list[Ratios]) -> None:
    print(f'Throughput relative to {other}: median of {len(rounds)} rounds, '
          'and its 95 % confidence interval.\n')
    print('| job | without a proxy | through duetproxy |\n|---|---|---|')
    for job in JOBS:
        cells = [describe([ratios[job, path] for ratios in rounds])
                 for path in PATHS]
        print('|', ' | '.join([job_list()[job][0], *cells]), '|')


def main() -> None:
    mode = os.environ.get('BENCH') or 'full'
    build = os.path.abspath(os.environ.get('BUILD', 'build'))
    other = os.environ.get('WITH')
    count = os.environ.get('ROUNDS') or '20'
    where = os.environ.get('DIR') or build
    if not other or mode not in SCALES:
        sys.exit(__doc__)
    if not count.isdecimal() or int(count) < LEAST_ROUNDS:
        sys.exit(f'bench: ROUNDS={count} is not valid; use a number of at '
                 f'least {LEAST_ROUNDS}')
    if not os.path.isfile(os.path.join(other, 'duetproxy')):
        sys.exit(f'bench: {other} has no program duetproxy; run make in the '
                 'other checkout, and set WITH to its build folder')
    os.makedirs(where, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    rounds = []
    with tempfile.TemporaryDirectory(prefix='bench.', dir=where) as folder:
        bench = Bench(mode, build, folder)
        try:
            for number in range(1, int(count) + 1):
                bench.say(f'round {number} of {count}')
                rounds.append(
                    measure_round(bench, os.path.abspath(other), number))
        except Failure as failure:
            sys.exit(f'bench: {failure}')
        finally:
            kill_all()
    print_table(other, rounds)


if __name__ == '__main__':
    main()
