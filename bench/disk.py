# SPDX-License-Identifier: BSD-3-Clause
"""Measures what a guest gets from a real disk, with empty caches.

The hosts are those of hosts.py, without a limit on the cable.  The client is
QEMU's block layer.  The local disk is one sparse file, which the client opens
with io_uring and O_DIRECT, as on Proxmox VE.  qemu-storage-daemon serves
another such file, and so shows the cost of NBD without a second copy.
"""

import contextlib
import json
import os
import re
import shutil
import socket
import statistics
import subprocess
import time
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import hosts
import lines
from measure import ratios
from servers import Failure, Server, Tools

KIB, MIB = 1 << 10, 1 << 20
SPARSE = 128  # the volume is this many times as large as its data
# A prime number of blocks, so that a scattered job uses no block twice.
STEP = 100_003 * 4 * KIB
SERVERS = {'daemon': 'qemu-storage-daemon', 'duet': 'duet',
           'write-back': 'duet with write-back'}
HEAD = ['job', 'local disk, requests/s', *SERVERS.values(),
        'processor time of a request, µs']
Results = dict[str, Any]


class Job(NamedTuple):
    label: str
    kind: str       # read, write or mixed
    size: int       # of a request
    depth: int
    share: float    # the job's bytes, as a part of the data
    flush_after: int = 0  # so many writes
    area: str = 'data'    # or new, or volume
    in_sequence: bool = False


JOBS = {
    'read-1': Job('4 KiB reads, depth 1', 'read', 4 * KIB, 1, 1 / 32),
    'read-16': Job('4 KiB reads, depth 16', 'read', 4 * KIB, 16, 1 / 8),
    'read-1m': Job('1 MiB reads, depth 4', 'read', MIB, 4, 1),
    'mixed': Job('4 KiB, 70 % reads, depth 16', 'mixed', 4 * KIB, 16, 1 / 16),
    'write-1': Job('4 KiB writes, depth 1, a flush after each 256', 'write',
                   4 * KIB, 1, 1 / 32, 256),
    'sequence': Job('the same in sequence', 'write', 4 * KIB, 1, 1 / 32, 256,
                    in_sequence=True),
    'commit-8': Job('4 KiB writes, depth 1, a flush after each 8', 'write',
                    4 * KIB, 1, 1 / 128, 8),
    'write-16': Job('4 KiB writes, depth 16, a flush after each 256', 'write',
                    4 * KIB, 16, 1 / 16, 256),
    'commit': Job('a 4 KiB write and a flush', 'write', 4 * KIB, 1, 1 / 256, 1),
    'new': Job('1 MiB writes to new space, depth 4, a flush after each 16',
               'write', MIB, 4, 1 / 4, 16, 'new'),
    'scattered': Job('4 KiB writes all over the volume, depth 1, a flush after '
                     'each 256', 'write', 4 * KIB, 1, 1 / 128, 256, 'volume'),
}
FILL = Job('the data', 'write', MIB, 4, 1, 16)


class Target(NamedTuple):
    qemu: dict[str, str]  # the options of QEMU's protocol driver
    fio: list[str]
    files: list[str]
    pids: list[int]
    cache: str = 'none'  # QEMU's cache mode


def nbd_target(path: str, files: list[str], servers: list[Server]) -> Target:
    return Target({'driver': 'nbd', 'server.type': 'unix', 'server.path': path},
                  ['ioengine=nbd', f'uri=nbd+unix:///?socket={path}'], files,
                  [server.process.pid for server in servers])


@contextlib.contextmanager
def duet_target(bench: Any, link: lines.Namespaces, data: int,
                write_back: bool = False) -> Iterator[Target]:
    """Starts a volume with the settings of the setup, and a guest on a."""
    volume = hosts.Volume(link, bench.tools, 'cached' if write_back else 'duet',
                          data * SPARSE, 'flush')
    volume.parameters += ['cache=none', *['write-back=yes'] * write_back]
    with volume.start().guest('a') as uri:
        # The first write makes the guest's host the primary.
        bench.meter.load(uri, rw='write', count=1, area=data)
        volume.await_primary('a')
        yield nbd_target(uri.partition('socket=')[2],
                         [volume.path(node, 'img') for node in 'ab'],
                         [*volume.nodes.values(), *volume.proxy_servers])


def local_target(tools: Tools, size: int) -> Target:
    file = tools.sparse_file('local', size)
    return Target({'driver': 'file', 'filename': file, 'aio': 'io_uring'},
                  ['ioengine=io_uring', 'direct=1',
                   'filename=' + file.replace(':', r'\:')], [file], [])


def daemon_target(tools: Tools, size: int) -> Target:
    file, path = tools.sparse_file('daemon', size), tools.path('daemon.sock')
    server = tools.listening('daemon', socket.AF_UNIX, path, [
        'qemu-storage-daemon', '--blockdev', json.dumps({
            'driver': 'file', 'node-name': 'disk', 'filename': file,
            'aio': 'io_uring', 'cache': {'direct': True}}),
        '--nbd-server', json.dumps({'addr': {'type': 'unix', 'path': path}}),
        '--export', 'type=nbd,id=disk,node-name=disk,name=,writable=on'])
    return nbd_target(path, [file], [server])


def output_of(words: list[str]) -> str:
    done = subprocess.run(words, text=True, capture_output=True, timeout=600,
                          check=False)
    if done.returncode != 0:
        raise Failure(f'{" ".join(words)}: {done.stderr.strip()}')
    return done.stdout


def qemu_seconds(job: Job, target: Target, data: int, turn: int) -> float:
    """Runs JOB.  Each TURN uses other blocks, unless the job needs all."""
    amount = round(data * job.share)
    first = turn * amount if job.area == 'new' else 0
    areas: dict[str, dict[str, int]] = {
        'data': {'size': data}, 'volume': {},
        'new': {'offset': data + first, 'size': amount}}
    image: dict[str, Any] = {'driver': 'raw', 'file': target.qemu,
                             **areas[job.area]}
    words = ['qemu-img', 'bench', '-f', 'raw', '-t', target.cache,
             '-s', str(job.size), '-d', str(job.depth),
             '-c', str(amount // job.size)]
    if job.size < MIB and not job.in_sequence:
        length = data * (SPARSE if job.area == 'volume' else 1)
        words += ['-S', str(STEP),
                  '-o', str(turn * (amount // job.size) * STEP % length)]
    if job.kind == 'write':
        words += ['-w', '--pattern=7', f'--flush-interval={job.flush_after}']
    output = output_of([*words, 'json:' + json.dumps(image)])
    found = re.search(r'completed in ([\d.]+) seconds', output)
    if not found:
        raise Failure(f'qemu-img has printed no time: {output}')
    # It prints whole milliseconds.
    return max(float(found[1]), 0.001)


def fio_seconds(job: Job, target: Target, data: int, turn: int) -> float:
    """Like qemu_seconds, for a job that qemu-img cannot run.  It must have no
    flushes, because fio's engine nbd repeats them at depths above 1.
    """
    output = output_of(['fio', *('--' + word for word in (
        'output-format=json', 'name=job', 'fallocate=none', 'rw=randrw',
        'rwmixread=70', f'bs={job.size}', f'iodepth={job.depth}',
        f'size={data}', f'io_size={round(data * job.share)}',
        f'randseed={turn + 1}', *target.fio))])
    # The engine nbd prints a line before the results.
    found = json.loads(output[output.index('{'):])['jobs'][0]
    return max(float(found['read']['runtime']), 1) / 1000


def processor_ns(target: Target) -> int:
    """Unlike /proc, the clock of a process includes threads that have ended."""
    return sum(time.clock_gettime_ns(~pid << 3 | 2) for pid in target.pids)


def empty_caches(files: list[str]) -> None:
    for path in files:
        with open(path, 'rb') as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def cached_bytes(path: str) -> int:
    return int(output_of(['fincore', '-bno', 'RES', path]))


def measure_once(job: Job, target: Target, data: int, turn: int) -> Results:
    count = round(data * job.share) // job.size
    before_ns = processor_ns(target)
    client = fio_seconds if job.kind == 'mixed' else qemu_seconds
    seconds = client(job, target, data, turn)
    used_ns = processor_ns(target) - before_ns
    # No writeback may disturb the next target.
    empty_caches(target.files)
    return {'per_second': count / seconds, 'cpu_us': used_ns / count / 1e3}


def measure(bench: Any, targets: dict[str, Target], data: int,
            keys: Iterable[str] = JOBS) -> Results:
    """"jobs" is {job: {target: [figures of each round]}}."""
    names = list(targets)
    for target in targets.values():
        qemu_seconds(FILL, target, data, 0)
    results: Results = {
        'data_bytes': data, 'jobs': {},
        'cached_bytes': max(map(cached_bytes, targets['duet'].files))}
    for target in targets.values():
        empty_caches(target.files)
    for key in keys:
        job = JOBS[key]
        bench.say(f'disk: {job.label}')
        rounds: Results = {name: [] for name in names}
        results['jobs'][key] = rounds
        for turn in range(bench.scale.rounds):
            first = turn % len(names)
            for name in names[first:] + names[:first]:
                rounds[name].append(
                    measure_once(job, targets[name], data, turn))
    return results


def run(bench: Any) -> Results:
    programs = 'fio', 'fincore', 'qemu-img', 'qemu-storage-daemon'
    why = hosts.missing() or next(
        (f'no {name}' for name in programs if not shutil.which(name)), None)
    if why:
        bench.say(f'disk: skipped: {why}')
        return {'skipped': why}
    data, tools = 8 * bench.scale.area, bench.tools
    cable = hosts.Cable(bench, is_limited=False)
    hosts.write_key(tools)
    with (duet_target(bench, cable, data) as duet,
          duet_target(bench, cable, data, write_back=True) as cached):
        results = measure(bench, {
            'local': local_target(tools, data * SPARSE),
            'daemon': daemon_target(tools, data * SPARSE),
            'duet': duet, 'write-back': cached}, data)
    cable.close()
    bench.stop_all()
    return results


def figures(results: Results, job: str, name: str, field: str) -> list[float]:
    return [one[field] for one in results['jobs'][job][name]]


def relative(results: Results, job: str, name: str,
             base: str = 'local') -> float:
    """Returns the median rate of the target NAME, relative to BASE."""
    return float(ratios(figures(results, job, name, 'per_second'),
                        figures(results, job, base, 'per_second'))['median'])


def rows(results: Results) -> Iterator[list[str]]:
    """Yields the cells below HEAD."""
    def median(job: str, name: str, field: str) -> str:
        value = statistics.median(figures(results, job, name, field))
        return f'{float(f"{value:.2g}"):,.0f}'

    for key, job in JOBS.items():
        yield [job.label, median(key, 'local', 'per_second'),
               *(f'{relative(results, key, name):.2f}' for name in SERVERS),
               ', '.join(median(key, name, 'cpu_us') for name in SERVERS)]


def page_cache(results: Results) -> str:
    return (f'After {results["data_bytes"] // MIB} MiB were written, a host '
            f'had {results["cached_bytes"] // MIB} MiB of them in its page '
            'cache.')
