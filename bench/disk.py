# SPDX-License-Identifier: BSD-3-Clause
"""Measures what a guest gets from a real disk, with empty caches.

The hosts are those of hosts.py, without a limit on the cable.  The local disk
is a sparse file that fio uses with io_uring and O_DIRECT, as QEMU does on
Proxmox VE.  Both copies of the volume share one disk, so the local disk has to
write to two files at once.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any, NamedTuple

import hosts
from measure import ratios
from servers import Failure

MIB = 1 << 20
SPARSE = 128  # the volume is this many times as large as its data
ROUNDS_MAX = 3
Results = dict[str, Any]


class Job(NamedTuple):
    label: str
    goal: float
    options: str  # for fio; {new} is an offset that was never written


STREAM = 'rw=write bs=1m iodepth=4 end_fsync=1'
FLUSHED = 'rw=randwrite iodepth=32 fsync=256'
JOBS = {
    'read-1': Job('4 KiB reads, depth 1', 0.6, 'rw=randread size={data}'),
    'read-32': Job('4 KiB reads, depth 32', 0.85,
                   'rw=randread iodepth=32 size={data}'),
    'read-1m': Job('1 MiB reads, depth 4', 0.95,
                   'rw=read bs=1m iodepth=4 size={data}'),
    'write-32': Job('4 KiB overwrites, depth 32', 0.85,
                    FLUSHED + ' size={data}'),
    'sectors': Job('512-byte overwrites, depth 32', 0.7,
                   FLUSHED + ' bs=512 size={data}'),
    'new': Job('1 MiB writes to new space, depth 4', 0.9,
               STREAM + ' offset={new} size={data}'),
    'scattered-1': Job('4 KiB writes all over the volume, depth 1', 0.55,
                       'rw=randwrite size={volume}'),
    'scattered-32': Job('4 KiB writes all over the volume, depth 32', 0.85,
                        FLUSHED + ' size={volume}'),
}


def fio(options: str, targets: list[list[str]]) -> float:
    """Runs a job on all TARGETS at once.  Returns the mean rate in bytes/s."""
    words = ['output-format=json', 'fallocate=none', *options.split()]
    for target in targets:
        words += ['name=job', *target]
    done = subprocess.run(['fio', *('--' + word for word in words)], text=True,
                          capture_output=True, timeout=600, check=False)
    if done.returncode != 0:
        raise Failure(f'fio {options}: {done.stderr.strip()}')
    # The engine nbd prints a line before the results.
    jobs = json.loads(done.stdout[done.stdout.index('{'):])['jobs']
    return float(sum(job['read']['bw_bytes'] + job['write']['bw_bytes']
                     for job in jobs) / len(jobs))


def empty_caches(paths: list[str]) -> None:
    for path in paths:
        with open(path, 'rb') as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def cached_bytes(path: str) -> int:
    return int(subprocess.check_output(['fincore', '-bno', 'RES', path]))


def measure(bench: Any, volume: hosts.Volume, uri: str) -> Results:
    data = volume.size // SPARSE
    copies = [volume.path(node, 'img') for node in 'ab']
    files = [bench.tools.sparse_file(f'local-{node}', volume.size)
             for node in 'ab']
    duet = [['ioengine=nbd', f'uri={uri}']]
    local = [['ioengine=io_uring', 'direct=1',
              'filename=' + file.replace(':', r'\:')] for file in files]
    fio(f'{STREAM} size={data}', local)
    fio(f'{STREAM} size={data}', duet)
    results: Results = {'data_bytes': data, 'jobs': {},
                        'cached_bytes': max(map(cached_bytes, copies))}
    volume.await_primary('a')
    for number, (name, job) in enumerate(JOBS.items()):
        bench.say(f'disk: {job.label}')
        rates: dict[str, list[float]] = {'local': [], 'duet': []}
        results['jobs'][name] = rates
        for turn in range(min(bench.scale.rounds, ROUNDS_MAX)):
            options = job.options.format(data=data, volume=volume.size,
                                         new=(turn + 1) * data)
            options += (f' runtime={round(bench.scale.figure_s * 1000)}ms'
                        f' randseed={1 + number * ROUNDS_MAX + turn}')
            empty_caches(copies + files)
            rates['local'].append(
                fio(options, local[:1] if 'read' in name else local))
            empty_caches(copies + files)
            rates['duet'].append(fio(options, duet))
    return results


def run(bench: Any) -> Results:
    why = hosts.missing() or next((f'no {tool}' for tool in ('fio', 'fincore')
                                   if not shutil.which(tool)), None)
    if why:
        bench.say(f'disk: skipped: {why}')
        return {'skipped': why}
    cable = hosts.Cable(bench, is_limited=False)
    hosts.write_key(bench.tools)
    volume = hosts.Volume(cable, bench.tools, 'disk',
                          8 * bench.scale.area * SPARSE, 'flush')
    volume.parameters.append('cache=none')
    with volume.start().guest('a') as uri:
        results = measure(bench, volume, uri)
    cable.close()
    bench.stop_all()
    return results


def relative(results: Results, job: str) -> float:
    """Returns the median rate of JOB, relative to the local disk."""
    rates = results['jobs'][job]
    return float(ratios(rates['duet'], rates['local'])['median'])


def rows(results: Results) -> Iterator[tuple[str, str, str]]:
    """Yields the label, the figure and the goal."""
    for name, job in JOBS.items():
        yield job.label, f'{relative(results, name):.2f}', str(job.goal)
    yield ('page cache of a host after writing '
           f'{results["data_bytes"] // MIB} MiB',
           f'{results["cached_bytes"] // MIB} MiB', '128 MiB')
