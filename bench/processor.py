# SPDX-License-Identifier: BSD-3-Clause
"""Processor time of a durable write, if each server has a disk of its own.

On one machine, both copies share a disk, and the file system uses so much
processor time that a node's own share is hidden.  So this benchmark keeps the
files in memory, and fdatasync only sleeps.
"""

import os
import tempfile
from typing import Any
from unittest import mock

import proxies

JOBS = ('write-1', 'write-32', 'seqwrite')


def run(bench: Any) -> proxies.Results:
    """{job: {contestant: [figures of each round]}}"""
    delay = os.path.join(bench.tools.build, 'tests', 'preload-sync-delay.so')
    with tempfile.TemporaryDirectory(prefix='bench.', dir='/dev/shm') as folder:
        with mock.patch.dict(os.environ, LD_PRELOAD=delay):
            contestants = proxies.start_servers(
                bench, bench.tools.in_folder(folder))
        results = proxies.in_turns(bench, 'processor', JOBS, contestants)
        bench.stop_all()
    return results
