# SPDX-License-Identifier: BSD-3-Clause
"""A cluster of four whole hosts.  tests/e2e/cluster/measure.sh runs them."""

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


def run(bench: Any) -> dict[str, Any]:
    bench.say('cluster')
    done = subprocess.run(
        ['tests/e2e/cluster/measure.sh', *SIZES.get(bench.mode, FULL)], cwd=TOP,
        env=dict(os.environ, BUILD=bench.tools.build), check=False, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode == SKIPPED:
        return {'skipped': done.stdout.strip().rpartition('skip: ')[2]}
    if done.returncode != 0:
        raise Failure(f'cluster: {done.stdout}')
    return {'rows': [line.split('|')[1:] for line in done.stdout.splitlines()
                     if line.startswith('figure|')]}
