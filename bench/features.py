# SPDX-License-Identifier: BSD-3-Clause
"""What each feature costs on large, sparse volumes, beside a local file.

tests/proxmox/features.py runs four whole hosts, and describes the interfaces.
"""

import json
import os
import random
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from servers import Failure

PROGRAM = Path(__file__).resolve().parents[1] / 'tests/proxmox/features.py'
MIB = 1 << 20
SIZES_GIB = (256, 2560)
BASE_MIB = {'quick': 2}  # of data
FULL_MIB = 8
SMOKE = ['8:scattered:1']
# The title of each count, and its unit.
COUNTS = {'processor_s': ('processor seconds', 1), 'read': ('MiB read', MIB),
          'written': ('MiB written', MIB), 'syncs': ('syncs', 1)}
INTERFACES = {'socket': 'local socket', 'port': 'NBD port'}
# Each job, and the job on the local file with which it is compared.
JOBS = {
    'convert in': 'convert in', 'import': 'convert in',
    'convert out': 'convert out', 'map': 'map', 'trim': 'trim',
    'verify': 'verify', 'full resync': 'copy', 'clean restart': None,
    'snapshot': None, 'backup': 'backup', 'increment': 'copy changes',
    'restore': 'restore', 'rollback': 'copy changes', 'clone': 'copy',
    'linked clone': None, 'move': 'copy', 'first round of the mirror': 'copy',
    'round with changes': 'copy changes', 'unchanged round': None,
    "load Proxmox VE's code": None}


def cases_of(mode: str) -> list[str]:
    base = BASE_MIB.get(mode, FULL_MIB)
    return SMOKE if mode == 'smoke' else [
        *(f'{gib}:{layout}:{mib}' for layout in ('sequential', 'scattered')
          for gib in SIZES_GIB for mib in (base, 10 * base)),
        f'{SIZES_GIB[-1]}:ext4:{10 * base}']


def run(bench: Any) -> dict[str, Any]:
    if os.getuid() != 0 or not os.path.exists('/usr/sbin/sshd'):
        return {'skipped': 'needs root and openssh-server'}
    seed = random.randrange(10**6)
    bench.say(f'features: seed {seed}')
    done = subprocess.run([PROGRAM, str(seed), *cases_of(bench.mode)],
                          env=dict(os.environ, BUILD=bench.tools.build),
                          stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f'features: the run with the seed {seed} has failed')
    return {'seed': seed, 'cases': json.loads(done.stdout)}


def figure(costs: dict[str, Any] | None, count: str) -> str:
    """">" marks a job that was stopped at its time limit."""
    if costs is None:
        return '-'
    value = costs[count] / COUNTS[count][1]
    digits = 0 if value >= 10 or count == 'syncs' else 1 if value >= 1 else 2
    return f'{">" if costs["is_stopped"] else ""}{value:.{digits}f}'


def cell(case: dict[str, Any], job: str, interface: str, count: str) -> str:
    text = figure(case.get(job, {}).get(interface), count)
    local = JOBS[job]
    return f'{text} ({figure(case[local]["file"], count)})' if local else text


def rows(cases: list[dict[str, Any]], count: str) -> Iterator[list[str]]:
    for job in JOBS:
        for interface in 'socket', 'port', 'duetctl', 'plugin':
            if any(interface in case.get(job, {}) for case in cases):
                yield [f'{job}, {INTERFACES.get(interface, interface)}',
                       *(cell(case, job, interface, count) for case in cases)]


def table(cases: dict[str, Any],
          count: str) -> tuple[list[str], list[list[str]]]:
    head = ['{} GiB, {}, {} MiB'.format(*name.split(':')) for name in cases]
    return [COUNTS[count][0], *head], list(rows(list(cases.values()), count))
