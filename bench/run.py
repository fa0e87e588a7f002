#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""run.py: measure duet beside its contestants, and draw it.

`make bench` calls it.  BENCH=full (over an hour), manual (what
the documentation shows; see manual.py), quick (minutes) or smoke
(seconds, to see that it still works; its figures mean nothing); DIR= is
the folder of the data files, which must be on the disk that is meant;
PARTS="disk limits hosts commits jobs pauses slow figures growth counts
proxies processor lines idle snapshots snapshot_scale mirror volumes cluster
power harddisk features write_back ceph drbd" chooses.
Prints tables, and writes results.json, data, plots and table.md to OUT
(bench/out).
"""

import dataclasses
import json
import os
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import ceph
import cluster
import commits
import counts
import disk
import drbd
import features
import figures
import growth
import harddisk
import hosts
import idle
import jobs
import limits
import lines
import manual
import mirror
import pauses
import power
import processor
import proxies
import report
import slow
import snapshot_scale
import snapshots
import volumes
import write_back
from measure import Meter
from servers import Failure, Tools, kill_all, wait_for

MIB, GIB = 1 << 20, 1 << 30
TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


@dataclasses.dataclass
class Scale:
    """How much of everything."""
    area: int          # bytes of the volume that jobs use
    rounds: int
    slice_s: float     # of one contestant at one job
    warm_s: float      # before it, not counted
    kills: int
    stops: int
    figure_s: float    # of one phase of a figure
    shares: tuple      # of conflicting writes, percent
    dirty: tuple       # bytes
    idle_s: float
    sizes: tuple       # of volumes
    starts: int
    counted: int       # requests whose costs are counted
    line_delays: tuple  # of lines.LINES
    line_bytes: int    # that go over each
    line_rounds: int
    volumes: int       # that nobody uses
    clients: int = 8   # the most that write at the same time
    drbd_rounds: int = 0
    flush_ms: tuple = (0.1, 2, 10)  # of the disks of the part hosts
    request_ms: tuple = (3, 10)  # of the disks of the part slow
    resyncs: int = 20  # that a returning host needs; volumes on a hard disk
    region_idle_s: int = 15  # longer than CORE_REGION_IDLE_MS
    jobs: tuple = tuple(jobs.job_list())


SCALES = {
    'full': Scale(256 * MIB, 5, 0.4, 0.1, 30, 3, 4,
                  (0, 10, 25, 50, 75, 90, 100),
                  (10 * MIB, 100 * MIB, GIB, 4 * GIB), 3,
                  (GIB, 16 * GIB, 256 * GIB, 1024 * GIB), 4, 4000,
                  tuple(lines.LINES), 64 * MIB, 2, 100, drbd_rounds=3),
    'quick': Scale(128 * MIB, 3, 0.15, 0.05, 5, 1, 1, (0, 50, 100),
                   (10 * MIB, 100 * MIB), 1, (GIB, 256 * GIB), 2, 1000,
                   tuple(lines.LINES), 16 * MIB, 1, 20),
    'smoke': Scale(8 * MIB, 1, 0.03, 0, 1, 0, 0.1, (50,),
                   (4 * MIB,), 0.1, (64 * MIB,), 1, 50,
                   ('5',), 4 * MIB, 1, 2, flush_ms=(2,), request_ms=(1,),
                   resyncs=3, region_idle_s=0),
}
SCALES['manual'] = dataclasses.replace(
    SCALES['full'], jobs=tuple(manual.JOBS), figure_s=3,
    dirty=(100 * MIB, GIB), sizes=(GIB, 1024 * GIB), clients=2)
PARTS = {'disk': disk, 'limits': limits, 'hosts': hosts, 'commits': commits,
         'jobs': jobs, 'pauses': pauses, 'slow': slow, 'figures': figures,
         'growth': growth, 'counts': counts, 'proxies': proxies,
         'processor': processor, 'lines': lines, 'idle': idle,
         'snapshots': snapshots, 'snapshot_scale': snapshot_scale,
         'mirror': mirror, 'volumes': volumes, 'cluster': cluster,
         'power': power, 'harddisk': harddisk, 'features': features,
         'write_back': write_back, 'ceph': ceph, 'drbd': drbd}


class Bench:
    """What all parts use."""

    def __init__(self, mode, build, folder):
        self.mode = mode
        self.scale = SCALES[mode]
        self.tools = Tools(build, folder)
        self.meter = Meter(self.tools)
        self.begun = time.monotonic()

    def say(self, text):
        seconds = time.monotonic() - self.begun
        print(f'{seconds:6.1f} s  {text}', file=sys.stderr, flush=True)

    wait_for = staticmethod(wait_for)

    def fill(self, uri, size):
        """So that no write of a job has to allocate."""
        self.meter.load(uri, count=size // MIB, area=size, **growth.FILL)

    def stop_all(self):
        kill_all()
        for name in os.listdir(self.tools.folder):
            if name.endswith('.snapshots'):
                shutil.rmtree(self.tools.path(name))
            elif not name.endswith('.log'):
                os.unlink(self.tools.path(name))


def show_logs(folder):
    """The last words of each server."""
    for name in sorted(os.listdir(folder)):
        if not name.endswith('.log'):
            continue
        with open(os.path.join(folder, name), encoding='utf-8',
                  errors='replace') as log:
            lines = log.readlines()[-5:]
        if lines:
            print(f'--- {name}', *lines, sep='\n', file=sys.stderr)


def first_line(*argv):
    try:
        return subprocess.run(argv, capture_output=True, text=True,
                              check=True).stdout.splitlines()[0]
    except (OSError, subprocess.CalledProcessError, IndexError):
        return None


def machine(tools):
    """Where and with what this was measured."""
    with open('/proc/cpuinfo', encoding='utf-8') as lines:
        model = next((line.split(':')[1].strip() for line in lines
                      if line.startswith('model name')), platform.machine())
    memory = os.sysconf('SC_PAGE_SIZE') * os.sysconf('SC_PHYS_PAGES')
    data = first_line('findmnt', '-n', '-o', 'SOURCE,FSTYPE', '-T',
                      tools.folder)
    with open('/proc/loadavg', encoding='ascii') as load:
        load_average = load.read().split()[0]
    with open('/proc/sys/net/ipv4/tcp_congestion_control',
              encoding='ascii') as control:
        congestion = control.read().strip()
    return {
        'processors': f'{os.cpu_count()}x {model}',
        'memory_bytes': memory,
        'kernel': platform.release(),
        'data': ' '.join((data or 'unknown').split()),
        'tcp': congestion,
        'load_average_before': float(load_average),
        'date': time.strftime('%Y-%m-%d %H:%M UTC', time.gmtime()),
        'versions': {
            'duet': first_line('git', '-C', TOP, 'describe', '--always',
                               '--dirty'),
            'nbdkit': first_line(tools.nbdkit_program, '--version'),
            'qemu': first_line('qemu-nbd', '--version'),
            'libnbd': first_line('nbdcopy', '--version'),
            'compiler': first_line('gcc', '--version'),
        },
    }


def main():
    mode = os.environ.get('BENCH') or 'full'
    build = os.path.abspath(os.environ.get('BUILD', 'build'))
    out = os.path.abspath(os.environ.get('OUT') or f'{TOP}/bench/out')
    where = os.environ.get('DIR') or build
    parts = (os.environ.get('PARTS', '').split()
             or (manual.PARTS if mode == 'manual' else PARTS))
    if mode not in SCALES or not set(parts) <= set(PARTS):
        sys.exit(__doc__)
    os.makedirs(out, exist_ok=True)
    os.makedirs(where, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    folder = tempfile.mkdtemp(prefix='bench.', dir=where)
    bench = Bench(mode, build, folder)
    results = {'mode': mode, 'machine': machine(bench.tools)}
    try:
        for part in parts:
            results[part] = PARTS[part].run(bench)
        results['seconds'] = time.monotonic() - bench.begun
        report.write(results, out)
    except Failure as failure:
        show_logs(folder)
        sys.exit(f'bench: {failure}')
    finally:
        kill_all()
        shutil.rmtree(folder)


if __name__ == '__main__':
    main()
