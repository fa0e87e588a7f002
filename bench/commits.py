# SPDX-License-Identifier: BSD-3-Clause
"""Measures a guest that commits now and then, and the cost of its working set.

For the commits, the hosts have the delayed link of lines.py.  Their files are
in memory, and a flush takes as long as on a cheap SSD.  For the return of a
node, the files are on the real disk, and the link has no delay.
"""

import signal
import statistics
import time
from collections.abc import Iterator
from typing import Any

import nbd  # type: ignore

import disk
import hosts
import lines

MIB, GIB = 1 << 20, 1 << 30
FLUSH_MS = 2
DELAY = '1'  # milliseconds in each direction
APART_S = 0.02  # between two commits
HEAD = ['a commit of 4 KiB, ms', 'a write and a flush', 'a write with FUA']
STATES = {'first': 'the first one in its region',
          'recent': 'in a region that was just written',
          'idle': 'in a region that was idle for {idle_s} s'}
ENDS = {'stopped': signal.SIGTERM, 'killed': signal.SIGKILL}
Results = dict[str, Any]


def commit_ms(client: Any, offset: int, fua: bool) -> float:
    time.sleep(APART_S)
    begun = time.monotonic()
    client.pwrite(b'x' * 4096, offset, nbd.CMD_FLAG_FUA if fua else 0)
    if not fua:
        client.flush()
    return (time.monotonic() - begun) * 1e3


def median_commits(client: Any, count: int) -> list[float]:
    """Returns a figure for each column.  Each commit has its own region."""
    return [statistics.median(commit_ms(client, (1 + 2 * i + fua) * GIB, fua)
                              for i in range(count)) for fua in (False, True)]


def measure_commits(bench: Any) -> Results:
    line = lines.Line(bench)
    line.set_delay(DELAY)
    results: Results = {'round_trip_ms': line.round_trip_ms()}
    with hosts.in_memory(bench, FLUSH_MS) as tools:
        volume = hosts.Volume(line, tools, 'commits', 256 * GIB, 'flush')
        with volume.start().guest('a') as uri:
            client = nbd.NBD()
            client.connect_uri(uri)
            commit_ms(client, 0, False)
            volume.await_primary('a')
            for state in STATES:
                if state == 'idle':
                    time.sleep(bench.scale.region_idle_s)
                results[state] = median_commits(client, 10 * bench.scale.rounds)
        volume.stop()
    line.close()
    return results


def return_seconds(bench: Any, volume: hosts.Volume, uri: str,
                   end: int) -> float:
    """Fills the working set, and ends the backup with the signal END.  Returns
    the time from its start until it is in sync.
    """
    bench.fill(uri, volume.size)
    time.sleep(bench.scale.region_idle_s)
    volume.nodes['b'].signal(end)
    volume.nodes['b'].process.wait()
    disk.empty_caches([volume.path(node, 'img') for node in 'ab'])
    return lines.back_in_sync(volume.cable, volume)


def measure_returns(bench: Any) -> Results:
    cable = hosts.Cable(bench, is_limited=False)
    hosts.write_key(bench.tools)
    volume = hosts.Volume(cable, bench.tools, 'return', 4 * bench.scale.area,
                          'flush')
    volume.parameters.append('cache=none')
    results: Results = {'bytes': volume.size}
    with volume.start().guest('a') as uri:
        bench.meter.load(uri, rw='write', count=1)
        volume.await_primary('a')
        for name, end in ENDS.items():
            results[name] = return_seconds(bench, volume, uri, end)
    cable.close()
    return results


def run(bench: Any) -> Results:
    why = lines.missing() or hosts.missing()
    if why:
        bench.say(f'commits: skipped: {why}')
        return {'skipped': why}
    bench.say('commits')
    results = {'idle_s': bench.scale.region_idle_s, **measure_commits(bench),
               'returns': measure_returns(bench)}
    bench.stop_all()
    return results


def rows(results: Results) -> Iterator[list[str]]:
    """Yields the cells below HEAD."""
    for state, label in STATES.items():
        yield [label.format(**results), *(f'{ms:.1f}' for ms in results[state])]


def summary(results: Results) -> str:
    returns = results['returns']
    return (f'A flush takes {FLUSH_MS} ms, and a round trip '
            f'{results["round_trip_ms"]:.1f} ms. On the real disk, a backup '
            f'with a working set of {returns["bytes"] // MIB} MiB needs '
            f'{returns["killed"]:.2f} s to get back in sync after a crash, and '
            f'{returns["stopped"]:.2f} s after a clean stop.')
