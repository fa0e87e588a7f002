# SPDX-License-Identifier: BSD-3-Clause
"""Compares duet with Ceph RBD, on the hosts and with the client of disk.py.

Both have two copies, one in each namespace, in files on the same disk.  The
client and Ceph's monitor run on a.  Ceph has its defaults, but neither
authentication nor a manager.  duet has the settings of the setup, with TLS,
and with write-back=yes if the client has cache=writeback.
"""

import contextlib
import os
import shutil
import socket
import statistics
import uuid
from collections.abc import Iterator
from typing import Any

import commits
import disk
import hosts
import idle
import lines
from measure import ratios
from servers import Server, Tools

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
PROGRAMS = ('ceph', 'ceph-mon', 'ceph-osd', 'monmaptool', 'rbd', 'qemu-img')
MONITOR_PORT = 3300
# For each column: does the link have a delay, and QEMU's cache mode.
COLUMNS = {'`cache=none`': (False, 'none'),
           '`cache=writeback`': (False, 'writeback'),
           'delayed link, `cache=none`': (True, 'none')}
HEAD = ["duet's rate (Ceph = 1), and Ceph's requests/s", *COLUMNS]
JOBS = [key for key, job in disk.JOBS.items() if job.kind != 'mixed']
# The program that delays the link is too slow for large requests.
DELAYED_JOBS = ['read-1', 'write-1', 'write-16', 'commit']
Results = dict[str, Any]

CONF = """[global]
fsid = {fsid}
mon_host = v2:{address}:{port}
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
run_dir = {folder}
crash_dir = {folder}
log_file = {folder}/$name.log
mon_cluster_log_file = {folder}/cluster.log
mon_data = {folder}/mon
osd_data = {folder}/osd$id
bluestore_block_size = {size}
osd_pool_default_size = 2
osd_pool_default_pg_autoscale_mode = off
mon_data_avail_crit = 0
client_mount_timeout = 30
# A guest has flushed long before a measurement.
rbd_cache_writethrough_until_flush = false
"""


class Ceph:
    """A cluster with one image."""

    def __init__(self, link: lines.Namespaces, tools: Tools, size: int):
        self.link, self.tools = link, tools
        self.folder = tools.path('ceph')
        self.conf, self.fsid = f'{self.folder}/conf', str(uuid.uuid4())
        self.servers: list[Server] = []
        self.files: list[str] = []
        os.mkdir(self.folder)
        with open(self.conf, 'w', encoding='utf-8') as conf:
            conf.write(CONF.format(
                fsid=self.fsid, address=lines.ADDRESS['a'], port=MONITOR_PORT,
                folder=self.folder, size=100 * GIB))
        self.start_monitor()
        for node in 'ab':
            self.start_osd(node)
        self.run('ceph', 'osd', 'pool', 'create', 'rbd', '32')
        # This waits until the pool works.
        self.run('rbd', 'create', 'disk', f'--size={size // MIB}M')

    def run(self, program: str, *words: str) -> str:
        with self.link.inside('a'):
            return disk.output_of([program, '-c', self.conf, *words])

    def start_monitor(self) -> None:
        address, monmap = lines.ADDRESS['a'], f'{self.folder}/monmap'
        self.run('monmaptool', '--create', '--fsid', self.fsid, '--addv', 'a',
                 f'[v2:{address}:{MONITOR_PORT}]', monmap)
        self.run('ceph-mon', '--mkfs', '-i', 'a', '--monmap', monmap)
        with self.link.host('a'):
            self.servers.append(self.tools.listening(
                'ceph-mon', socket.AF_INET, (address, MONITOR_PORT),
                ['ceph-mon', '-c', self.conf, '-f', '-i', 'a']))

    def start_osd(self, node: str) -> None:
        name = str(uuid.uuid4())
        number = self.run('ceph', 'osd', 'new', name).strip()
        os.mkdir(f'{self.folder}/osd{number}')
        self.run('ceph-osd', '-i', number, '--mkfs', '--osd-uuid', name)
        with self.link.host(node):
            self.servers.append(self.tools.filter(
                f'ceph-osd-{node}',
                ['ceph-osd', '-c', self.conf, '-f', '-i', number,
                 '--public-addr', lines.ADDRESS[node]], lambda: True))
        self.files.append(f'{self.folder}/osd{number}/block')

    def target(self) -> disk.Target:
        return disk.Target(
            {'driver': 'rbd', 'conf': self.conf, 'pool': 'rbd',
             'image': 'disk'}, [], self.files,
            [server.process.pid for server in self.servers])

    def empty_caches(self) -> None:
        self.run('ceph', 'tell', 'osd.*', 'cache', 'drop')

    def close(self) -> None:
        for server in self.servers:
            server.kill()
        shutil.rmtree(self.folder)


def memory_bytes(target: disk.Target) -> int:
    return sum(idle.kib_of(f'/proc/{pid}/smaps_rollup', ('Pss',))
               for pid in target.pids) * KIB


def measure_job(bench: Any, ceph: Ceph, targets: dict[str, disk.Target],
                job: disk.Job, data: int, first: int) -> Results:
    """Returns {target: [figures of each round]}.  FIRST is the first turn."""
    names = list(targets)
    rounds: Results = {name: [] for name in names}
    for turn in range(first, first + bench.scale.rounds):
        for name in names[turn % 2:] + names[:turn % 2]:
            if name == 'ceph' and job.kind == 'read':
                ceph.empty_caches()
            with ceph.link.inside('a'):
                rounds[name].append(
                    disk.measure_once(job, targets[name], data, turn))
    return rounds


def measure(bench: Any, link: lines.Namespaces, is_delayed: bool,
            results: Results) -> None:
    """Adds the columns for LINK to RESULTS."""
    data = bench.scale.area // 4 if is_delayed else 2 * bench.scale.area
    hosts.write_key(bench.tools)
    with (disk.duet_target(bench, link, data) as duet,
          disk.duet_target(bench, link, data, write_back=True) as duet_cached,
          contextlib.closing(
              Ceph(link, bench.tools, data * disk.SPARSE)) as ceph):
        targets = {'ceph': ceph.target(), 'duet': duet}
        for target in *targets.values(), duet_cached:
            with link.inside('a'):
                disk.qemu_seconds(disk.FILL, target, data, 0)
            disk.empty_caches(target.files)
        for index, (column, (has_delay, cache)) in enumerate(COLUMNS.items()):
            if has_delay != is_delayed:
                continue
            cached = {
                'ceph': targets['ceph']._replace(cache=cache),
                'duet': (duet_cached if cache == 'writeback'
                         else duet)._replace(cache=cache)}
            for key in DELAYED_JOBS if is_delayed else JOBS:
                bench.say(f'ceph: {column}: {disk.JOBS[key].label}')
                results['jobs'][key][column] = measure_job(
                    bench, ceph, cached, disk.JOBS[key], data,
                    index * bench.scale.rounds)
        results.setdefault('memory_bytes', {
            name: memory_bytes(target) for name, target in targets.items()})
    link.close()
    bench.stop_all()


def run(bench: Any) -> Results:
    """"jobs" is {job: {column: {target: [figures of each round]}}}."""
    why = next((f'no {name}' for name in PROGRAMS if not shutil.which(name)),
               None) or hosts.missing() or lines.missing()
    if why:
        bench.say(f'ceph: skipped: {why}')
        return {'skipped': why}
    results: Results = {
        'version': disk.output_of(['ceph-osd', '--version']).split()[2],
        'jobs': {key: {} for key in JOBS}}
    measure(bench, hosts.Cable(bench, is_limited=False), False, results)
    line = lines.Line(bench)
    line.set_delay(commits.DELAY)
    results['round_trip_ms'] = line.round_trip_ms()
    measure(bench, line, True, results)
    return results


def cell(rounds: Results | None) -> str:
    if rounds is None:
        return ''
    duet, ceph = ([one['per_second'] for one in rounds[name]]
                  for name in ('duet', 'ceph'))
    rate = float(f'{statistics.median(ceph):.2g}')
    return f'{ratios(duet, ceph)["median"]:.1f} ({rate:,.0f})'


def rows(results: Results) -> Iterator[list[str]]:
    """Yields the cells below HEAD."""
    for key in JOBS:
        yield [disk.JOBS[key].label,
               *(cell(results['jobs'][key].get(name)) for name in COLUMNS)]


def summary(results: Results) -> str:
    memory = {name: round(size / MIB)
              for name, size in results['memory_bytes'].items()}
    return (f'Ceph is release {results["version"]}. After these jobs, its '
            f"monitor and both OSDs had {memory['ceph']:,} MiB of memory, and "
            f"duet's proxy and both nodes {memory['duet']:,} MiB. The delayed "
            f'link has a round trip of {results["round_trip_ms"]:.1f} ms.')
