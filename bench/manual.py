#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Writes the results of a benchmark into the pages that show them.

Usage: manual.py [--into FOLDER] RESULTS...

RESULTS is the output folder of `make bench`.  If a run was split with PARTS=,
name all its folders.  FOLDER contains README.md, docs/ and bench/.

The pages have measured figures only between the lines
"<!-- From bench/manual.py: NAME -->" and "<!-- end -->".  This program replaces
all these blocks and the plots, so that the figures are from the same machine.
"""

import argparse
import json
import re
import shutil
import statistics
import sys
import textwrap
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import ceph
import commits
import disk
import drbd
import features
import harddisk
import hosts
import limits
import power
import snapshot_scale
import write_back

# The contents of results.json: the machine, and an entry for each part.
Results = dict[str, Any]

TOP = Path(__file__).resolve().parent.parent
PAGES = ('README.md', 'docs/performance.md', 'bench/README.md')
PARTS = ('disk', 'limits', 'hosts', 'jobs', 'pauses', 'figures', 'growth',
         'idle', 'snapshots', 'snapshot_scale', 'mirror', 'drbd', 'commits',
         'slow', 'cluster', 'harddisk', 'ceph', 'power', 'features',
         'write_back')
SSD_MS = '2'  # the flush time of a consumer SSD
PLOTS = ('states.png', 'latency.png', 'conflicts.png')  # of the part 'figures'
BLOCK = re.compile(r'(<!-- From bench/manual.py: (.+) -->\n)(?s:.*?)'
                   r'(<!-- end -->\n)')
WIDTH = 90
MIB = 1 << 20
# The jobs of disk.py that the README shows.
README_JOBS = ('read-1', 'read-1m', 'write-1', 'sequence', 'scattered',
               'commit')

# For each job of jobs.py that the page shows: its row, and its unit.
JOBS = {
    'write-1': ('4 KiB write, depth 1', 'IOPS'),
    'write-32': ('4 KiB write, depth 32', 'IOPS'),
    'write-unaligned-32': ('unaligned 4 KiB write, depth 32', 'IOPS'),
    'seqwrite': ('128 KiB sequential write, depth 8', 'MB/s'),
    'read-1': ('4 KiB read, depth 1', 'IOPS'),
    'read-32': ('4 KiB read, depth 32', 'IOPS'),
    'seqread': ('128 KiB sequential read, depth 8', 'MB/s'),
    'cached-write-32': ('`durability=flush`: 4 KiB write, depth 32', 'IOPS'),
    'cached-seqwrite': ('`durability=flush`: 128 KiB sequential write', 'MB/s'),
}
# For each column, its contestants.  A job has at most one of them.
COLUMNS = {
    'duet': ('proxy', 'cachedproxy'),
    'duet without a proxy': ('duet', 'cached'),
    "QEMU's mirror": ('mirror',),
    'one copy': ('fua', 'file'),
}
PAUSES = {'primary killed': "the primary's process is killed",
          'backup killed': "the backup's process is killed",
          'primary stopped': 'the primary stops responding',
          'backup stopped': 'the backup stops responding'}
SNAPSHOT_WRITES = {
    'first': 'first write to a piece after a snapshot',
    'kept': 'later writes to that piece',
    'noted': 'first write to a piece after a released snapshot'}


class Unusable(Exception):
    """The results cannot fill the pages; the text says what to do."""


def number(value: float) -> str:
    """Rounds to two digits, because two runs rarely agree on the third."""
    rounded = float(f'{value:.2g}')
    return f'{rounded:,.0f}' if rounded >= 10 else f'{rounded:g}'


def table(head: list[str], rows: Iterable[Iterable[object]]) -> str:
    def line(cells: Iterable[object]) -> str:
        return '| ' + ' | '.join(map(str, cells)) + ' |\n'

    return (line(head) + '|---' + '|---:' * (len(head) - 1) + '|\n'
            + ''.join(map(line, rows)))


def paragraph(text: str) -> str:
    return textwrap.fill(text, WIDTH, break_on_hyphens=False) + '\n'


def median(rounds: Iterable[dict[str, float]], field: str) -> float:
    return statistics.median(figures[field] for figures in rounds)


def machine(results: Results) -> str:
    info = results['machine']
    count, _, model = info['processors'].partition('x ')
    nbdkit, qemu = (info['versions'][name].split()[1]
                    for name in ('nbdkit', 'qemu'))
    linux = re.sub(r'[-+].*', '', info['kernel'])
    return paragraph(
        f'Measured on {info["date"].split()[0]}: {count} processors ({model}), '
        f'{info["memory_bytes"] / (1 << 30):.0f} GiB of memory, '
        f'{info["data"].split()[-1]}, Linux {linux}, nbdkit {nbdkit}, '
        f'QEMU {qemu}.')


def real_disk(results: Results) -> str:
    return (table(disk.HEAD, disk.rows(results['disk'])) + '\n'
            + paragraph(disk.page_cache(results['disk'])))


def in_memory(results: Results) -> str:
    return table(['files in memory', 'duet'],
                 (row[:2] for row in limits.rows(results['limits'])))


def two_hosts(results: Results) -> str:
    part = results['hosts']
    columns = [(ms, 'flush') for ms in part['flush_ms']] + [(SSD_MS, 'write')]
    resyncs = part['flush_ms'][SSD_MS]['resyncs']
    return table(["relative to nbdkit's file plugin", *(
        f'{ms} ms' + ', `durability=write`' * (mode == 'write')
        for ms, mode in columns)], (
        [job.label, *(number(hosts.relative(part['flush_ms'][ms], name, mode))
                      for ms, mode in columns)]
        for name, job in hosts.JOBS.items())) + '\n' + paragraph(
        f'While {resyncs["count"]} other volumes resync, the median write '
        f'takes {number(resyncs["p50_ms"] / resyncs["normal_p50_ms"])} times '
        f'as long, and {resyncs["cable_used"] * 100:.0f} % of the cable is '
        f'used (flush time {SSD_MS} ms).')


def occasional_commits(results: Results) -> str:
    return (table(commits.HEAD, commits.rows(results['commits'])) + '\n'
            + paragraph(commits.summary(results['commits'])))


def requests(results: Results) -> str:
    def cell(job: str, names: tuple[str, ...]) -> str:
        measured = results['jobs']['jobs'][job]
        rounds = next((measured[n] for n in names if n in measured), None)
        if rounds is None:
            return ''
        if JOBS[job][1] == 'MB/s':
            return number(median(rounds, 'bytes_per_second') / 1e6)
        return number(median(rounds, 'per_second'))

    return table(['requests', 'unit', *COLUMNS], (
        [*row, *(cell(job, names) for names in COLUMNS.values())]
        for job, row in JOBS.items()))


def pauses(results: Results) -> str:
    return table(['failure', 'trials', 'median pause, ms', 'longest, ms'], (
        [title, pause['count'], number(pause['median']), number(pause['max'])]
        for kind, title in PAUSES.items()
        if (pause := results['pauses'].get(kind))))


def slow_disks(results: Results) -> str:
    return table(['time for a request', 'writes per second',
                  'longest wait in a second, ms', 'pause in a switchover, ms',
                  'longest pause, ms'], (
        [f'{ms} ms', *map(number, (
            one['per_second'], one['calm_ms']['median'],
            one['pause_ms']['median'], one['pause_ms']['max']))]
        for ms, one in results['slow'].items()))


def hard_disk(results: Results) -> str:
    return table(harddisk.HEAD, harddisk.rows(results['harddisk']))


def resync(results: Results) -> str:
    return table(['missed data', 'resync, s', 'while a client writes, s',
                  "that client's p99 latency, ms"], (
        [f'{row["dirty"] // MIB} MiB', number(row['seconds']),
         number(row['loaded_seconds']), number(row['p99_ms'])]
        for row in results['growth']['dirty']))


def snapshot_writes(results: Results) -> str:
    def speed(state: str, depth: str) -> str:
        rounds = results['snapshots']['writes'][state][depth]
        ratio = statistics.median(with_['per_second'] / without['per_second']
                                  for without, with_ in rounds)
        return f'{ratio:.2f}'

    return table(['4 KiB write rate (no snapshots = 1)', 'depth 1', 'depth 32'],
                 ([title, speed(state, '1'), speed(state, '32')]
                  for state, title in SNAPSHOT_WRITES.items()))


def backups(results: Results) -> str:
    part = results['snapshots']
    pause = statistics.median(part['pauses_ms']['32'])
    size = f'{part["backups"]["size"] // MIB} MiB'
    return table(['operation', 'time'], [
        ['longest write at depth 32 while a snapshot is created',
         f'{number(pause)} ms'],
        [f'full backup of {size}',
         f'{number(part["backups"]["full"]["seconds"])} s'],
        ['incremental backup after 1 % of the pieces have changed',
         f'{number(part["backups"]["part"]["seconds"])} s']])


def large_volumes(results: Results) -> str:
    part = results['snapshot_scale']
    return paragraph(
        f'Each volume has {part["data_bytes"] / (1 << 30):g} GiB of data, of '
        f'which {part["changed_bytes"] // MIB} MiB have changed since the '
        'oldest snapshot. A cell shows the time, and the peak memory of a node.'
    ) + '\n' + table(*snapshot_scale.table(part))


def rounds_of_mirror(results: Results) -> str:
    part = results['mirror']
    changed = f'{part["changed_bytes"] // MIB} MiB'
    return table(['round', 'result'], [
        [f'{changed} have changed', f'{number(part["seconds"])} s'],
        ['nothing has changed', f'{number(part["unchanged_seconds"])} s'],
        *([f"a guest's p99 latency {where}: normal, and during a round",
           f'{number(p99["normal_ms"])} ms, {number(p99["round_ms"])} ms']
          for where, p99 in (('on SSDs', part['p99']['ssd']),
                             ('without a flush time',
                              part['p99']['memory'])))])


def idle(results: Results) -> str:
    return table(['idle process', 'memory, MiB', '% of a processor'], (
        [title, number((used['bytes'] + used['kernel_bytes']) / MIB),
         number(used['processor_percent'])]
        for title, used in (('node', results['idle']['serving']),
                            ('proxy', results['idle']['proxy']))))


def costs_of_features(results: Results) -> str:
    return table(*features.table(results['features']['cases'], 'processor_s'))


def four_hosts(results: Results) -> str:
    return table(['four hosts', 'median'],
                 (row[:2] for row in results['cluster']['rows']))


def versus_drbd(results: Results) -> str:
    return table(*drbd.table(results['drbd']))


def gains_of_write_back(results: Results) -> str:
    return (table(write_back.HEAD, write_back.rows(results['write_back']))
            + '\n' + paragraph(write_back.summary(results['write_back'])))


def versus_ceph(results: Results) -> str:
    return (table(ceph.HEAD, ceph.rows(results['ceph'])) + '\n'
            + paragraph(ceph.summary(results['ceph'])))


def power_cuts(results: Results) -> str:
    return (table(power.HEAD, power.rows(results['power'])) + '\n'
            + paragraph(power.summary(results['power'])))


def summary_of_power_cuts(results: Results) -> str:
    pauses = power.seconds(results['power'], *power.GUESTS)
    return paragraph(
        'If the copies were in sync, the guests of the other hosts only see a '
        'pause. In a cluster with the default timeouts, it took '
        f'[{min(pauses):.1f} to {max(pauses):.1f} seconds]'
        '(docs/performance.md#failover).')


def summary_of_disk(results: Results) -> str:
    """The README shows only this part, which has the settings of the setup."""
    servers = ('duet', 'write-back', 'daemon')
    return table(['job', *(disk.SERVERS[name] for name in servers)], (
        [disk.JOBS[job].label,
         *(f'{disk.relative(results["disk"], job, name):.2f}'
           for name in servers)]
        for job in README_JOBS))


BLOCKS: dict[str, Callable[[Results], str]] = {
    'machine': machine, 'real disk': real_disk, 'in memory': in_memory,
    'summary of disk': summary_of_disk, 'two hosts': two_hosts,
    'commits': occasional_commits, 'drbd': versus_drbd, 'requests': requests,
    'pauses': pauses, 'slow disks': slow_disks, 'resync': resync,
    'snapshot writes': snapshot_writes, 'backups': backups,
    'large volumes': large_volumes, 'mirror': rounds_of_mirror, 'idle': idle,
    'cluster': four_hosts, 'hard disk': hard_disk, 'ceph': versus_ceph,
    'features': costs_of_features, 'write-back': gains_of_write_back,
    'power cuts': power_cuts, 'summary of power cuts': summary_of_power_cuts}


def load(folders: list[Path]) -> tuple[Results, list[Path]]:
    """Returns the results of all FOLDERS, and the files of the plots."""
    results: Results = {}
    plots: list[Path] = []
    for folder in folders:
        more = json.loads((folder / 'results.json').read_text('utf-8'))
        if results and (machine(more), more['mode']) != (machine(results),
                                                         results['mode']):
            raise Unusable(f'{folder} is from another machine, day or BENCH= '
                           f'than {folders[0]}; measure all parts together')
        results.update(more)
        if 'figures' in more:
            plots = [folder / name for name in PLOTS]
    for part in PARTS:
        if part not in results:
            raise Unusable(f'the part {part} was not measured; run make bench '
                           f'BENCH=manual PARTS={part} with another OUT=')
        if why := results[part].get('skipped'):
            raise Unusable(f'the part {part} was skipped: {why}')
    if 'mirror' not in results['jobs']['jobs']['write-32'] or not all(
            plot.exists() for plot in plots):
        raise Unusable("QEMU's mirror or the plots are missing; run make "
                       'deps-bench, and measure again')
    return results, plots


def fill(page: str, results: Results) -> str:
    def block(match: re.Match[str]) -> str:
        if match[2] not in BLOCKS:
            raise Unusable(f'a page names the unknown block "{match[2]}"; use '
                           f'one of: {", ".join(BLOCKS)}')
        return match[1] + BLOCKS[match[2]](results) + match[3]

    return BLOCK.sub(block, page)


def main() -> None:
    parser = argparse.ArgumentParser(
        usage=argparse.SUPPRESS, description=__doc__,
        formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--into', type=Path, default=TOP)
    parser.add_argument('results', type=Path, nargs='+')
    args = parser.parse_args()
    try:
        results, plots = load(args.results)
        if args.into == TOP and results['mode'] not in ('manual', 'full'):
            raise Unusable(f'BENCH={results["mode"]} is too short for '
                           'published figures; run make bench-docs')
        pages = {name: fill((args.into / name).read_text('utf-8'), results)
                 for name in PAGES}
        for name, text in pages.items():
            (args.into / name).write_text(text, 'utf-8')
        for plot in plots:
            shutil.copy(plot, args.into / 'docs/plots' / plot.name)
    except Unusable as problem:
        sys.exit(f'manual.py: {problem}')
    except OSError as error:
        sys.exit(f'manual.py: {error.filename}: {error.strerror}')


if __name__ == '__main__':
    main()
