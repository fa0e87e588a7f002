# SPDX-License-Identifier: BSD-3-Clause
"""Compares duet with DRBD.  DRBD needs a kernel of its own, so the measurement
is the end-to-end test test-kernel-drbd, which boots two virtual machines.
"""

import os
import statistics
import subprocess
from pathlib import Path
from typing import Any

from servers import Failure

TOP = Path(__file__).resolve().parent.parent
TEST = 'tests/e2e/kernel/test-kernel-drbd.sh'
SKIPPED = 77  # exit status of a test that cannot run on this machine
JOBS = {'depth-1': 'block device, one writer',
        'depth-32': 'block device, 32 writers',
        'ext4': 'file on ext4, one writer'}
LABELS = {'drbd': 'DRBD', 'proxy': 'duet', 'node': 'duet without a proxy',
          'file': 'one copy'}


def run(bench: Any) -> dict[str, Any]:
    """Returns {'rates': {job: {contestant: [writes per second in each round]}}}
    or {'skipped': reason}.
    """
    if bench.scale.drbd_rounds == 0:
        return {'skipped': f'takes too long for BENCH={bench.mode}'}
    bench.say('drbd: two virtual machines')
    figures = Path(bench.tools.path('drbd.figures'))
    done = subprocess.run(
        [TEST], cwd=TOP, check=False, text=True, stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        env=dict(os.environ, BUILD=bench.tools.build, FIGURES=str(figures),
                 ROUNDS=str(bench.scale.drbd_rounds)))
    if done.returncode == SKIPPED:
        return {'skipped': done.stdout.strip().rpartition('skip: ')[2]}
    if done.returncode != 0:
        raise Failure(f'{TEST} has failed: {done.stdout[-2000:]}')
    rates: dict[str, dict[str, list[int]]] = {job: {} for job in JOBS}
    for line in figures.read_text('ascii').splitlines():
        job, contestant, rate = line.split()[:3]
        rates[job].setdefault(contestant, []).append(int(rate))
    return {'rates': rates}


def relative(results: dict[str, Any], job: str, contestant: str) -> float:
    """Returns the median write rate of CONTESTANT, relative to DRBD's."""
    rates = results['rates'][job]
    return float(statistics.median(rates[contestant])
                 / statistics.median(rates['drbd']))


def table(results: dict[str, Any]) -> tuple[list[str], list[list[str]]]:
    others = [name for name in LABELS if name != 'drbd']
    return (['write rate (DRBD = 1)', *(LABELS[name] for name in others)],
            [[title, *(f'{relative(results, job, name):.2f}'
                       if name in results['rates'][job] else ''
                       for name in others)]
             for job, title in JOBS.items()])
