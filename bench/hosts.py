# SPDX-License-Identifier: BSD-3-Clause
"""Measures what a guest gets on two hosts, relative to one copy.

    namespace of a -- veth, 1 Gbit/s in each direction -- namespace of b

The link and the NBD ports have keys, and each host has a proxy.  The files are
in memory, and fdatasync sleeps for the flush time.  The one copy is nbdkit's
file plugin with the same flush time.  It takes turns with the volumes.
"""

import contextlib
import math
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any, NamedTuple
from unittest import mock

import nbd  # type: ignore

import lines
from measure import percentile, ratios
from servers import DEFAULT_THREADS, Pair, Tools, wait_for

MIB = 1 << 20
CABLE_BITS = 10**9  # per second
MODES = ('write', 'flush')  # of durability=
GUEST_EVERY_US = 2000  # between the guest's writes during the resyncs

Results = dict[str, Any]


class Job(NamedTuple):
    label: str
    goal: str
    options: dict[str, Any]


LARGE_READS = {'rw': 'read', 'size': MIB, 'depth': 4, 'order': 'sequential'}
JOBS = {
    'read-1m': Job('1 MiB reads, depth 4', '0.6', LARGE_READS),
    'moved': Job('the same after the guest has moved', '0.6', LARGE_READS),
    'read-1': Job('4 KiB reads, depth 1', '0.55', {'rw': 'read'}),
    'write-1': Job('4 KiB writes, depth 1', '0.28', {'rw': 'write'}),
    'write-32': Job('4 KiB writes, depth 32', '',
                    {'rw': 'write', 'depth': 32}),
    'commit': Job('three writes and a flush', '0.85',
                  {'rw': 'flush', 'depth': 3}),
}


class Cable(lines.Namespaces):
    """Two network namespaces with a veth pair."""

    def __init__(self, bench: Any, is_limited: bool = True):
        super().__init__(bench)
        far = f'/proc/{os.getpid()}/fd/{self.spaces["b"]}'
        with self.inside('a'):
            subprocess.run(['ip', 'link', 'add', 'cable', 'type', 'veth',
                            'peer', 'name', 'cable', 'netns', far], check=True)
        for node in 'ab':
            self.plug(node, 'cable')
            if is_limited:
                with self.inside(node):
                    subprocess.run(shaping('cable'), check=True)

    def sent_bytes(self) -> int:
        """Returns how much a has sent."""
        with self.inside('a'), open('/proc/thread-self/net/dev',
                                    encoding='ascii') as devices:
            return next(int(line.partition(':')[2].split()[8])
                        for line in devices if 'cable:' in line)


def shaping(device: str) -> list[str]:
    return (f'tc qdisc add dev {device} root tbf rate {CABLE_BITS} '
            'burst 64k latency 20ms').split()


def write_key(tools: Tools) -> None:
    with open(os.open(tools.path('hosts.psk'), os.O_WRONLY | os.O_CREAT, 0o600),
              'w', encoding='ascii') as key:
        key.write(f'bench:{os.urandom(32).hex()}\n')


class Volume(Pair):  # type: ignore[misc]
    """A pair with a node in each namespace, and both keys."""

    def __init__(self, cable: lines.Namespaces, tools: Tools, name: str,
                 size: int, mode: str):
        self.cable, self.key = cable, tools.path('hosts.psk')
        super().__init__(tools, name, size,
                         [f'durability={mode}', f'tls-psk={self.key}',
                          'clients=one', 'primary=holder', 'primary-delay=100'],
                         threads=DEFAULT_THREADS)
        self.address = lines.ADDRESS

    def uri(self, node: str) -> str:
        return (f'nbds://bench@{self.address[node]}:{self.port[node]}/'
                f'?tls-psk-file={self.key}')

    def server_options(self, node: str) -> list[str]:
        return ['-i', self.address[node], '-p', str(self.port[node]),
                '--tls=require', f'--tls-psk={self.key}']

    def node_parameters(self, node: str) -> list[str]:
        return [*self.parameters,
                'resync-queue=' + self.tools.path(f'queue-{node}')]

    def start_node(self, node: str) -> float:
        with self.cable.host(node):
            seconds: float = super().start_node(node)
        return seconds

    @contextlib.contextmanager
    def guest(self, node: str) -> Iterator[str]:
        """Keeps a client connected on the host NODE.  Yields its proxy's URI.
        """
        with self.cable.host(node):
            uri = self.start_proxy(f'proxy-{node}', beside=node)
        client = nbd.NBD()
        client.connect_uri(uri)
        yield uri
        client.shutdown()
        proxy = self.proxy_servers.pop()
        # A killed proxy would leave its write ring in /dev/shm.
        proxy.process.terminate()
        proxy.process.wait()
        proxy.kill()

    def use_on_a(self, bench: Any) -> 'Volume':
        """Starts both nodes, fills the volume, and makes a the primary."""
        self.start()
        with self.guest('a') as uri:
            bench.fill(uri, self.size)
            self.await_primary('a')
        return self

    def await_primary(self, node: str) -> None:
        wait_for(f'{node} is the primary of {self.name}',
                 lambda: self.state(node) == 'primary')


def in_turns(bench: Any, options: dict[str, Any],
             uris: dict[str, str]) -> Results:
    """Returns {contestant: [figures of each round]}."""
    scale = bench.scale
    # After a pause, the first write to each region waits for the region map.
    warm = scale.warm_s * (1 if options['rw'] == 'read' else 10)
    figures: Results = {name: [] for name in uris}
    for _ in range(scale.rounds):
        for name, uri in uris.items():
            figures[name].append(bench.meter.load(
                uri, seconds=scale.slice_s, warm=warm, **options))
    return figures


def measure_jobs(bench: Any, cable: Cable, tools: Tools) -> Results:
    """Returns {job: {contestant: [figures of each round]}}."""
    size = bench.scale.area
    local = tools.nbdkit_unix('local', 'file', tools.new_file('local', size),
                              threads=DEFAULT_THREADS)
    volumes = {mode: Volume(cable, tools, mode, size, mode).use_on_a(bench)
               for mode in MODES}
    results = {}
    for node, names in ('a', JOBS.keys() - {'moved'}), ('b', {'moved'}):
        with contextlib.ExitStack() as guests:
            uris = {mode: guests.enter_context(volume.guest(node))
                    for mode, volume in volumes.items()}
            for mode, uri in uris.items():
                bench.meter.load(uri, rw='write', count=1)
                volumes[mode].await_primary(node)
            for name in sorted(names):
                results[name] = in_turns(bench, JOBS[name].options,
                                         {'local': local, **uris})
    for volume in volumes.values():
        volume.stop()
    return results


def measure_resyncs(bench: Any, cable: Cable, tools: Tools) -> Results:
    """Measures a guest whose volume is in sync, while the others resync."""
    size = bench.scale.line_bytes // 2
    used = Volume(cable, tools, 'used', size, 'flush').use_on_a(bench)
    others = [Volume(cable, tools, f'other{i}', size, 'write').use_on_a(bench)
              for i in range(bench.scale.resyncs)]
    for volume in others:
        volume.kill_node('b')
        with volume.guest('a') as uri:
            bench.fill(uri, size)
    options = {'rw': 'write', 'every': GUEST_EVERY_US}
    with used.guest('a') as uri:
        normal = bench.meter.load(uri, seconds=bench.scale.figure_s, **options)
        load = bench.meter.begin_load(uri, tools.path('requests'),
                                      seconds=3600, **options)
        begun, sent = time.monotonic(), cable.sent_bytes()
        for volume in others:
            volume.start_node('b')
        for volume in others:
            volume.wait_insync()
        ended, sent = time.monotonic(), cable.sent_bytes() - sent
        _, requests = load.end()
    for volume in used, *others:
        volume.stop()
    during = [ms for at, ms, _ in requests
              if at <= ended and at + ms / 1e3 >= begun]
    return {'count': len(others), 'normal_p50_ms': normal['p50'] / 1e3,
            'p50_ms': percentile(during, 0.5),
            'p99_ms': percentile(during, 0.99),
            'cable_used': sent * 8 / (ended - begun) / CABLE_BITS}


@contextlib.contextmanager
def in_memory(bench: Any, flush_ms: float) -> Iterator[Tools]:
    """Yields tools for servers whose flushes take FLUSH_MS."""
    delay = os.path.join(bench.tools.build, 'tests', 'preload-sync-delay.so')
    with tempfile.TemporaryDirectory(prefix='bench.', dir='/dev/shm') as folder:
        tools = bench.tools.in_folder(folder)
        write_key(tools)
        with mock.patch.dict(os.environ, LD_PRELOAD=delay,
                             SYNC_DELAY_US=str(round(flush_ms * 1000))):
            yield tools


def measure(bench: Any, cable: Cable, flush_ms: float) -> Results:
    with in_memory(bench, flush_ms) as tools:
        return {'jobs': measure_jobs(bench, cable, tools),
                'resyncs': measure_resyncs(bench, cable, tools)}


def missing() -> str | None:
    """Returns why the cable cannot be set up here, or None if it can."""
    why: str | None = lines.namespaces_missing('tc')
    script = ('ip link add near type veth peer name far && '
              + ' '.join(shaping('near')))
    if not why and subprocess.run(['unshare', '-n', 'sh', '-c', script],
                                  stderr=subprocess.DEVNULL,
                                  check=False).returncode != 0:
        return 'no veth or tbf here'
    return why


def run(bench: Any) -> Results:
    """Returns the cable's speed and the results for each flush time, or
    {'skipped': reason}.
    """
    why = missing()
    if why:
        bench.say(f'hosts: skipped: {why}')
        return {'skipped': why}
    cable = Cable(bench)
    results: Results = {
        'cable_bytes_per_second': cable.stream(bench.scale.line_bytes),
        'flush_ms': {}}
    for flush_ms in bench.scale.flush_ms:
        bench.say(f'hosts: a flush takes {flush_ms} ms')
        results['flush_ms'][str(flush_ms)] = measure(bench, cable, flush_ms)
    cable.close()
    bench.stop_all()
    return results


def rates(results: Results, job: str, name: str,
          field: str = 'per_second') -> list[float]:
    return [figures[field] for figures in results['jobs'][job][name]]


def relative(results: Results, job: str, mode: str) -> float:
    """Returns the median rate of JOB in MODE, relative to the one copy."""
    found = ratios(rates(results, job, mode), rates(results, job, 'local'))
    return float(found['median']) if found else math.nan


def rows(results: Results, cable_rate: float) -> Iterator[tuple[str, ...]]:
    """Yields the label, a figure for each of MODES, and the goal."""
    for name, job in JOBS.items():
        yield (job.label, *(f'{relative(results, name, mode):.3f}'
                            for mode in MODES), job.goal)
    carried = (
        statistics.median(rates(results, 'write-32', mode, 'bytes_per_second'))
        for mode in MODES)
    yield ('4 KiB writes, depth 32, relative to the cable',
           *(f'{rate / cable_rate:.3f}' for rate in carried), '0.9')
    resyncs = results['resyncs']
    yield (f'median write during {resyncs["count"]} resyncs of other volumes',
           '-', f'{resyncs["p50_ms"] / resyncs["normal_p50_ms"]:.1f}x of '
           f'normal, cable {resyncs["cable_used"]:.0%} used',
           'at most 3x, at least 60%')
