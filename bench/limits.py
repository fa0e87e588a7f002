# SPDX-License-Identifier: BSD-3-Clause
"""Measures what the processors allow, if neither disk nor cable is the limit.

The hosts are those of hosts.py, and their files are in memory.
"""

import shutil
import socket
import statistics
import tempfile
from collections.abc import Iterator
from typing import Any

import hosts
import lines
from idle import usage_of
from measure import ratios
from servers import DEFAULT_THREADS, Tools, free_port

MIB, GIB = 1 << 20, 1 << 30
STREAM = {'rw': 'write', 'size': MIB, 'depth': 4, 'order': 'sequential'}
Results = dict[str, Any]


def start_witness(cable: hosts.Cable, tools: Tools) -> list[str]:
    """Starts etcd on the host b.  Returns the parameters for a node."""
    address, port = lines.ADDRESS['b'], free_port()
    url = f'http://{address}:{port}'
    with cable.inside('b'):
        tools.listening('etcd', socket.AF_INET, (address, port), [
            'etcd', '--data-dir', tools.path('etcd'),
            '--listen-client-urls', url, '--advertise-client-urls', url])
    return ['arbiter=etcd', f'etcd={url}']


def processor_seconds(bench: Any, volume: hosts.Volume, uri: str) -> Results:
    """Returns the processor time of each server for a GiB of large writes."""
    servers = {'proxy': volume.proxy_servers[-1], 'primary': volume.nodes['a'],
               'backup': volume.nodes['b']}
    written = 4 * volume.size
    before = {name: usage_of(server.process.pid)[0]
              for name, server in servers.items()}
    bench.meter.load(uri, count=written // MIB, **STREAM)
    return {name: (usage_of(server.process.pid)[0] - before[name]) / 1e9
            * GIB / written for name, server in servers.items()}


def measure(bench: Any, cable: hosts.Cable, tools: Tools) -> Results:
    size = bench.scale.area
    hosts.write_key(tools)
    local = tools.nbdkit_unix('local', 'file', tools.new_file('local', size),
                              threads=DEFAULT_THREADS)
    plain, witnessed = (hosts.Volume(cable, tools, name, size, 'flush')
                        for name in ('plain', 'witnessed'))
    witnessed.parameters += start_witness(cable, tools)
    with (plain.use_on_a(bench).guest('a') as uri,
          witnessed.use_on_a(bench).guest('a') as with_witness):
        return {'jobs': {
            'reads': hosts.in_turns(bench, {'rw': 'read', 'depth': 32},
                                    {'reference': uri, 'duet': with_witness}),
            'stream': hosts.in_turns(bench, STREAM,
                                     {'reference': local, 'duet': uri}),
        }, 'seconds_per_gib': processor_seconds(bench, plain, uri)}


def run(bench: Any) -> Results:
    why = hosts.missing() or (None if shutil.which('etcd') else 'no etcd')
    if why:
        bench.say(f'limits: skipped: {why}')
        return {'skipped': why}
    bench.say('limits: large writes, and reads with a witness')
    cable = hosts.Cable(bench, is_limited=False)
    with tempfile.TemporaryDirectory(prefix='bench.', dir='/dev/shm') as folder:
        results = measure(bench, cable, bench.tools.in_folder(folder))
        bench.stop_all()
    cable.close()
    return results


def rows(results: Results) -> Iterator[tuple[str, str, str]]:
    """Yields the label, the figure and the goal."""
    def relative(job: str) -> str:
        found = ratios(hosts.rates(results, job, 'duet'),
                       hosts.rates(results, job, 'reference'))
        return f'{found["median"]:.2f}'

    rate = statistics.median(hosts.rates(results, 'stream', 'duet'))
    yield ('cached 4 KiB reads with a witness, relative to none, depth 32',
           relative('reads'), '0.95')
    yield ("1 MiB writes, depth 4, relative to nbdkit's file plugin",
           f'{relative("stream")} ({rate:.0f} MiB/s)', '0.35')
    for name, seconds in results['seconds_per_gib'].items():
        yield (f"the {name}'s processor time for 1 GiB of them",
               f'{seconds:.2f} s', '')
