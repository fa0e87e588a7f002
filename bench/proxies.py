# SPDX-License-Identifier: BSD-3-Clause
"""Proxy overhead: several proxies for the same primary, measured in rotation.

HAProxy in TCP mode forwards bytes without parsing them.  nbdkit's nbd plugin
speaks NBD on both sides.  Neither fails over if the primary dies.  nbdkit's
file plugin stores one copy, and makes each write durable as a node does.
Processor time is the user and system time of a process, per request.
"""

import os
import resource
import shutil
from collections.abc import Iterable
from typing import Any

# For each name, the URI and the processes that serve it.
Contestants = dict[str, tuple[str, dict[str, int]]]
Results = dict[str, dict[str, list[Any]]]

KIB = 1024
JOBS: dict[str, tuple[str, dict[str, Any]]] = {
    'read-1': ('4K random read, depth 1', {'rw': 'read'}),
    'read-32': ('4K random read, depth 32', {'rw': 'read', 'depth': 32}),
    'write-1': ('4K random write, depth 1', {'rw': 'write'}),
    'write-32': ('4K random write, depth 32', {'rw': 'write', 'depth': 32}),
    'seqread': ('128K sequential read, depth 8',
                {'rw': 'read', 'size': 128 * KIB, 'depth': 8,
                 'order': 'sequential'}),
    'seqwrite': ('128K sequential write, depth 8',
                 {'rw': 'write', 'size': 128 * KIB, 'depth': 8,
                  'order': 'sequential'}),
}
LABELS = {'fua': "nothing, and nbdkit's file plugin, durable",
          'duet': 'nothing', 'haproxy': 'HAProxy, TCP mode',
          'nbdplugin': "nbdkit's nbd plugin", 'proxy': 'duetproxy'}
HAPROXY = '''global
    maxconn 100
defaults
    mode tcp
    timeout connect 5s
    timeout client 1h
    timeout server 1h
listen nbd
    bind unix@{path}
    server primary {address}
'''


def seconds_used(pid: int) -> float:
    """Returns the processor time of PID, including threads that have exited."""
    with open(f'/proc/{pid}/stat', encoding='utf-8') as stat:
        fields = stat.read().rpartition(')')[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')


def seconds_of_children() -> float:
    """Returns the processor time of exited children, which are the clients."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def measure(bench: Any, pids: dict[str, int], uri: str,
            options: dict[str, Any]) -> Any:
    before = {who: seconds_used(pid) for who, pid in pids.items()}
    before_client = seconds_of_children()
    result = bench.meter.load(uri, area=bench.scale.area,
                              seconds=bench.scale.slice_s * 3, **options)
    result['cpu_us'] = {
        who: (seconds_used(pid) - before[who]) * 1e6 / result['count']
        for who, pid in pids.items()}
    result['cpu_us']['client'] = (
        seconds_of_children() - before_client) * 1e6 / result['count']
    return result


def start_servers(bench: Any, tools: Any) -> Contestants:
    """Starts a pair with duetproxy, and nbdkit's file plugin."""
    area = bench.scale.area
    pair = tools.pair('proxies', area).start()
    bench.fill(pair.uri('a'), area)
    nodes = {'primary': pair.nodes['a'].process.pid,
             'backup': pair.nodes['b'].process.pid}
    return {
        'duet': (pair.uri('a'), nodes),
        'proxy': (pair.start_used_proxy(),
                  {**nodes, 'proxy': tools.newest_pid()}),
        'fua': (tools.nbdkit_tcp('fua', '--filter=fua', 'file',
                                 tools.new_file('single', area),
                                 'fuamode=force'),
                {'primary': tools.newest_pid()})}


def in_turns(bench: Any, part: str, jobs: Iterable[str],
             contestants: Contestants) -> Results:
    names = [who for who in LABELS if who in contestants]
    results: Results = {job: {who: [] for who in names} for job in jobs}
    for turn in range(bench.scale.rounds):
        bench.say(f'{part}: round {turn + 1} of {bench.scale.rounds}')
        first = turn % len(names)
        for job, figures in results.items():
            for who in names[first:] + names[:first]:
                uri, pids = contestants[who]
                figures[who].append(measure(
                    bench, pids, uri, dict(JOBS[job][1], seed=turn + 1)))
    return results


def run(bench: Any) -> Results:
    """{job: {contestant: [figures of each round]}}"""
    tools = bench.tools
    contestants = start_servers(bench, tools)
    uri, nodes = contestants['duet']
    contestants['nbdplugin'] = (
        tools.nbdkit_unix('nbdplugin', 'nbd', 'uri=' + uri),
        {**nodes, 'proxy': tools.newest_pid()})
    if shutil.which('haproxy'):
        contestants['haproxy'] = (
            tools.haproxy('haproxy', HAPROXY, uri.partition('://')[2]),
            {**nodes, 'proxy': tools.newest_pid()})
    results = in_turns(bench, 'proxies', JOBS, contestants)
    bench.stop_all()
    return results
