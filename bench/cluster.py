# SPDX-License-Identifier: BSD-3-Clause
"""Clusters of whole hosts.  Scripts in tests/e2e/cluster/ run them."""

import os
import subprocess
from pathlib import Path
from typing import Any

from servers import Failure

TOP = Path(__file__).resolve().parent.parent
# The MiB that move, and the number of volumes.
SIZES = {'smoke': ['16', '2'], 'quick': ['256', '15']}
FULL = ['2048', '150']
HEAD = ['what', 'measured', 'goal']
SKIPPED = 77  # exit status of a test that cannot run on this machine


class Skipped(Exception):
    """The hosts cannot run on this machine; the text says why."""


def figures_of(bench: Any, script: str, *words: str) -> list[list[str]]:
    done = subprocess.run(
        [f'tests/e2e/cluster/{script}', *words], cwd=TOP,
        env=dict(os.environ, BUILD=bench.tools.build), check=False, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode == SKIPPED:
        raise Skipped(done.stdout.strip().rpartition('skip: ')[2])
    if done.returncode != 0:
        raise Failure(f'{script}: {done.stdout}')
    return [line.split('|')[1:] for line in done.stdout.splitlines()
            if line.startswith('figure|')]


def run(bench: Any) -> dict[str, Any]:
    bench.say('cluster')
    try:
        return {'rows': figures_of(bench, 'measure.sh',
                                   *SIZES.get(bench.mode, FULL))}
    except Skipped as why:
        return {'skipped': str(why)}
