# SPDX-License-Identifier: BSD-3-Clause
"""Many volumes on two whole hosts: the time of `duetctl create`, and what the
idle nodes of the first host use.  tests/proxmox/measure.py runs the hosts.
"""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from servers import Failure

COUNTS = {'smoke': ['1'], 'quick': ['15']}
FULL = ['15', '150']
HEAD = ['volumes', 'duetctl create, s', 'a reload of systemd, s',
        '% of a processor', 'threads']
PROGRAM = Path(__file__).resolve().parents[1] / 'tests/proxmox/measure.py'


def run(bench: Any) -> dict[str, Any]:
    if os.getuid() != 0 or not os.path.exists('/usr/sbin/sshd'):
        return {'skipped': 'needs root and openssh-server'}
    bench.say('volumes')
    done = subprocess.run(
        [PROGRAM, str(bench.scale.idle_s), *COUNTS.get(bench.mode, FULL)],
        capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f'volumes: {done.stderr.strip()}')
    return {'steps': json.loads(done.stdout)}


def rows(results: dict[str, Any]) -> Iterator[list[str]]:
    for step in results['steps']:
        yield [str(step['count']), f'{step["create_s"]:.1f}',
               f'{step["reload_s"]:.2f}',
               f'{step["processor_percent"]:.1f}', str(step['threads'])]
