# SPDX-License-Identifier: BSD-3-Clause
"""Rounds of a mirror, for a volume of 1 TiB.

tests/mirror/measure.py runs three whole hosts, whose files are in memory.  The
mirror is behind a line with 20 Mbit/s and a round trip of 30 ms.  The time of a
round includes the ssh login, and the sent bytes include all headers.  The line
and the mirror have a processor of their own, because they stand for other
machines.

The guest's latency is measured twice.  With "ssd", fdatasync takes 2 ms, as in
hosts.py; the goal is for this case.  With "memory", it takes no time.  Then the
latency is only the processor time of both hosts, which may share one processor.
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
FULL = ('64', '3')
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
    p99 = part['p99']['ssd']
    yield ("mirror: a guest's p99 on SSDs during a round, relative to normal",
           p99['round_ms'] / p99['normal_ms'], 'x', 1.5, False)


def table(part: Any) -> tuple[list[str], list[list[str]]]:
    head = ['changed, MiB', 'sent, MiB', 'seconds', 'if unchanged']
    row = [f'{part["changed_bytes"] / MIB:.0f}',
           f'{part["sent_bytes"] / MIB:.1f}', f'{part["seconds"]:.1f}',
           f'{part["unchanged_seconds"]:.2f}']
    for disk, p99 in part['p99'].items():
        head += [f"guest's p99 ({disk}), ms", 'during a round']
        row += [f'{p99["normal_ms"]:.2f}', f'{p99["round_ms"]:.2f}']
    return head, [row]
