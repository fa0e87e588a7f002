# SPDX-License-Identifier: BSD-3-Clause
"""Rounds of a mirror, for a volume of 1 TiB.

tests/mirror/measure.py runs three whole hosts, whose files are in memory.  The
mirror is behind a line with 20 Mbit/s and a round trip of 30 ms.  The time of a
round includes the ssh login, and the sent bytes include all headers.  The line
and the mirror have a processor of their own, because they stand for other
machines.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

from servers import Failure

MIB = 1 << 20
# The changed MiB of a round, and how often the guest's latency is measured.
AMOUNTS = {'smoke': ('1', '1'), 'quick': ('16', '1')}
FULL = ('64', '5')
PROGRAM = os.path.dirname(os.path.abspath(__file__)) + \
    '/../tests/mirror/measure.py'


def run(bench: Any) -> dict[str, Any]:
    if (os.getuid() != 0 or not shutil.which('wirefilter')
            or not os.path.exists('/usr/sbin/sshd')):
        return {'skipped': 'needs root, vde2 and openssh-server'}
    bench.say('mirror')
    done = subprocess.run([PROGRAM, *AMOUNTS.get(bench.mode, FULL)],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f'mirror: {done.stderr.strip()}')
    return dict(json.loads(done.stdout))


def goals(part: Any) -> Iterator[tuple[str, float, str, float, bool]]:
    """Yields (what, value, unit, bound, whether that is a lower bound)."""
    if 'skipped' in part:
        return
    yield ("mirror: changed bytes per second, relative to the line's speed",
           part['changed_bytes'] / part['seconds']
           / part['line_bytes_per_second'], 'x', 0.8, True)
    yield ('mirror: sent bytes, relative to the changed pieces',
           part['sent_bytes'] / part['changed_bytes'], 'x', 1.1, False)
    yield ('mirror: a round of an unchanged volume',
           part['unchanged_seconds'], ' s', 2, False)
    yield ("mirror: a guest's p99 during a round, relative to normal",
           part['round_p99_ms'] / part['normal_p99_ms'], 'x', 1.5, False)


def table(part: Any) -> tuple[list[str], list[list[str]]]:
    return ['changed, MiB', 'sent, MiB', 'seconds', 'if unchanged',
            "guest's p99, ms", 'during a round'], [[
                f'{part["changed_bytes"] / MIB:.0f}',
                f'{part["sent_bytes"] / MIB:.1f}', f'{part["seconds"]:.1f}',
                f'{part["unchanged_seconds"]:.2f}',
                f'{part["normal_p99_ms"]:.2f}', f'{part["round_p99_ms"]:.2f}']]
