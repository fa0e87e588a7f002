# SPDX-License-Identifier: BSD-3-Clause
"""Processor time of a durable write, if each server has a disk of its own.

On one machine, both copies share a disk, and the file system uses so much
processor time that a node's own share is hidden.  So this benchmark keeps the
files in memory, and fdatasync only sleeps.
"""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from typing import Any
from unittest import mock

import proxies
from servers import Tools

JOBS = ('write-1', 'write-32', 'seqwrite')


@contextlib.contextmanager
def servers_in_memory(bench: Any, build: str) -> Iterator[proxies.Contestants]:
    delay = os.path.join(bench.tools.build, 'tests', 'preload-sync-delay.so')
    with tempfile.TemporaryDirectory(prefix='bench.', dir='/dev/shm') as folder:
        with mock.patch.dict(os.environ, LD_PRELOAD=delay):
            contestants = proxies.start_servers(bench, Tools(build, folder))
        yield contestants
        bench.stop_all()


def run(bench: Any) -> proxies.Results:
    """{job: {contestant: [figures of each round]}}"""
    with servers_in_memory(bench, bench.tools.build) as contestants:
        return proxies.in_turns(bench, 'processor', JOBS, contestants)
