# SPDX-License-Identifier: BSD-3-Clause
"""The pause of a guest after the power cut of another host of its cluster."""

import statistics
from collections.abc import Iterator
from typing import Any

import cluster

HEAD = ['the host that loses its power', 'median pause, s', 'longest, s']
GUESTS = {'backup_ms': "has the backup; the guest is on the primary's host",
          'primary_ms': 'has the primary; the guest has no copy on its host'}
Results = dict[str, Any]


def run(bench: Any) -> Results:
    bench.say('power')
    rounds = 1 if bench.mode in cluster.SIZES else 2
    try:
        cuts = cluster.figures_of(bench, 'measure-pause.sh', str(rounds))
    except cluster.Skipped as why:
        return {'skipped': str(why)}
    return {'cuts': [{'leads_etcd': leads == 'true', 'backup_ms': int(backup),
                      'primary_ms': int(primary)}
                     for leads, backup, primary in cuts]}


def seconds(results: Results, *guests: str) -> list[float]:
    return [cut[guest] / 1000 for cut in results['cuts'] for guest in guests]


def rows(results: Results) -> Iterator[list[str]]:
    """Yields the cells below HEAD."""
    for guest, label in GUESTS.items():
        pauses = seconds(results, guest)
        yield [label, f'{statistics.median(pauses):.1f}', f'{max(pauses):.1f}']


def summary(results: Results) -> str:
    leaders = sum(cut['leads_etcd'] for cut in results['cuts'])
    return (f'In {leaders} of the {len(results["cuts"])} cuts, the host was '
            "also etcd's leader.")
