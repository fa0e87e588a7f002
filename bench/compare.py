#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Compares the speed of two builds of duet.

Usage: make bench-compare WITH=FOLDER [PARTS=jobs] [ROUNDS=20] [DIR=FOLDER]

WITH is the build folder of another checkout.  DIR is the folder for the data
files.  Both builds do each job directly after each other, so that a change in
the machine's speed affects both.  Each round starts new servers, because the
speed of a server depends on where its files and threads were placed.

PARTS=jobs compares reads and writes.  PARTS=lines compares resyncs over links
with latency, and needs root.  PARTS=processor compares the requests per second
of processor time, for both nodes and the proxy together (see processor.py).
PARTS=scattered compares requests all over a large volume (see scattered.py).
"""

import contextlib
import math
import os
import signal
import statistics
import sys
import tempfile

import lines
import processor
import proxies
import scattered
from jobs import job_list
from run import SCALES, Bench
from servers import Failure, Tools, kill_all

JOBS = ('write-1', 'write-32', 'write-8x16', 'seqwrite', 'read-1', 'read-32',
        'seqread', 'mixed')
DIRECT, PROXY = 'without a proxy', 'through duetproxy'
DELAYS = ('5', '20')  # of lines.LINES; the link with jitter would take too long
LEAST_ROUNDS = 6  # fewer rounds give no interval with 95 % confidence

# For each row and column of a table, the speed of this build relative to the
# other one.
Ratios = dict[tuple[str, str], float]
# 'this' and 'other' with their build folders, in the order of a round.
Builds = list[tuple[str, str]]


def interval(values: list[float]) -> tuple[float, float]:
    """Returns a range that contains the true median with 95 % confidence.

    This is the sign test, which assumes no particular distribution.
    """
    count, ordered = len(values), sorted(values)
    skip = 0
    while sum(math.comb(count, i) for i in range(skip + 2)) / 2**count <= 0.025:
        skip += 1
    return ordered[skip], ordered[-1 - skip]


def ratio(of: float, to: float) -> float:
    return of / to if to > 0 else math.inf


def start_volume(bench: Bench, build: str, name: str) -> dict[str, str]:
    """Starts two nodes and a proxy of BUILD.  Returns the URI of each path."""
    pair = Tools(build, bench.tools.folder).pair(name, bench.scale.area).start()
    bench.fill(pair.uri('a'), bench.scale.area)
    return {DIRECT: pair.uri('a'), PROXY: pair.start_used_proxy()}


def measure_jobs(bench: Bench, builds: Builds, number: int) -> Ratios:
    volumes = {name: start_volume(bench, build, name) for name, build in builds}
    ratios: Ratios = {}
    for job in JOBS:
        title, parameters = job_list()[job][:2]
        options = dict(parameters, area=bench.scale.area, seed=number,
                       seconds=bench.scale.slice_s, warm=bench.scale.warm_s)
        for path in DIRECT, PROXY:
            speed = {name: bench.meter.load(uris[path], **options)['per_second']
                     for name, uris in volumes.items()}
            ratios[title, path] = ratio(speed['this'], speed['other'])
    return ratios


def measure_resync(bench: Bench, line: lines.Line, build: str,
                   delay: str) -> dict[str, float]:
    """Returns the speed of BUILD for each row.  Higher is always better."""
    line.set_delay('0')
    pair = lines.start_pair(bench, line, Tools(build, bench.tools.folder))
    line.set_delay(delay)
    lines.miss(bench, pair)
    idle_s = lines.back_in_sync(line, pair)
    loaded = lines.loaded(bench, line, pair)
    pair.stop()
    return {'resync without a client': 1 / idle_s,
            'resync while a client writes': loaded['loaded_bytes_per_second'],
            'that client: 1 / p99 latency': 1 / loaded['p99_ms']}


def measure_lines(bench: Bench, builds: Builds, _: int) -> Ratios:
    if why := lines.missing():
        raise Failure(f'cannot set up a link with latency: {why}')
    line = lines.Line(bench)
    ratios: Ratios = {}
    for delay in (d for d in bench.scale.line_delays if d in DELAYS):
        speed = {name: measure_resync(bench, line, build, delay)
                 for name, build in builds}
        for row, this in speed['this'].items():
            ratios[row, f'link of {lines.LINES[delay]}'] = (
                this / speed['other'][row])
    line.close()
    return ratios


def measure_processor(bench: Bench, builds: Builds, number: int) -> Ratios:
    ratios: Ratios = {}
    with contextlib.ExitStack() as stack:
        volumes = {name: stack.enter_context(
            processor.servers_in_memory(bench, build))['proxy']
            for name, build in builds}
        for job in 'write-32', 'read-32':
            title, options = proxies.JOBS[job]
            speed, used_us = {}, {}
            for name, (uri, pids) in volumes.items():
                figures = proxies.measure(bench, pids, uri,
                                          dict(options, seed=number))
                speed[name] = figures['per_second']
                used_us[name] = sum(figures['cpu_us'][who] for who in pids)
            ratios[title, PROXY] = ratio(speed['this'], speed['other'])
            ratios[title, 'per processor time'] = ratio(used_us['other'],
                                                        used_us['this'])
    return ratios


def measure_scattered(bench: Bench, builds: Builds, _: int) -> Ratios:
    rates = {name: scattered.measure(bench, build) for name, build in builds}
    return {(job, PROXY): ratio(rate, rates['other'][job])
            for job, rate in rates['this'].items()}


PARTS = {'jobs': measure_jobs, 'lines': measure_lines,
         'processor': measure_processor, 'scattered': measure_scattered}


def measure_part(bench: Bench, part: str, other: str,
                 count: int) -> list[Ratios]:
    builds = [('this', bench.tools.build), ('other', other)]
    rounds = []
    for number in range(1, count + 1):
        bench.say(f'{part}: round {number} of {count}')
        rounds.append(PARTS[part](bench, builds, number))
        bench.stop_all()
        builds.reverse()
    return rounds


def describe(ratios: list[float]) -> str:
    low, high = interval(ratios)
    verdict = ', slower' if high < 1 else ', faster' if low > 1 else ''
    median = statistics.median(ratios)
    return f'{median:.2f}x ({low:.2f} to {high:.2f}){verdict}'


def print_table(other: str, rounds: list[Ratios]) -> None:
    print(f'Speed relative to {other}: median of {len(rounds)} rounds, '
          'and its 95 % confidence interval.\n')
    rows, columns = (list(dict.fromkeys(names)) for names in zip(*rounds[0]))
    print('|', ' | '.join(['job', *columns]), '|')
    print('|---' * (1 + len(columns)) + '|')
    for row in rows:
        cells = [describe([ratios[row, column] for ratios in rounds])
                 for column in columns]
        print('|', ' | '.join([row, *cells]), '|')
    print(flush=True)


def main() -> None:
    mode = os.environ.get('BENCH') or 'full'
    build = os.path.abspath(os.environ.get('BUILD', 'build'))
    other = os.environ.get('WITH')
    count = os.environ.get('ROUNDS') or '20'
    where = os.environ.get('DIR') or build
    parts = (os.environ.get('PARTS') or 'jobs').split()
    if not other or mode not in SCALES or not set(parts) <= set(PARTS):
        sys.exit(__doc__)
    if not count.isdecimal() or int(count) < LEAST_ROUNDS:
        sys.exit(f'bench: ROUNDS={count} is not valid; use a number of at '
                 f'least {LEAST_ROUNDS}')
    if not os.path.isfile(os.path.join(other, 'duetproxy')):
        sys.exit(f'bench: {other} has no program duetproxy; run make in the '
                 'other checkout, and set WITH to its build folder')
    os.makedirs(where, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix='bench.', dir=where) as folder:
        bench = Bench(mode, build, folder)
        try:
            for part in parts:
                print_table(other, measure_part(
                    bench, part, os.path.abspath(other), int(count)))
        except Failure as failure:
            sys.exit(f'bench: {failure}')
        finally:
            kill_all()


if __name__ == '__main__':
    main()
