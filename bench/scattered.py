# SPDX-License-Identifier: BSD-3-Clause
"""Requests of 4 KiB at depth 1, all over a volume of 256 GiB (BENCH=quick: 64).

Each job visits each region once, so its checksums never stay in the node's
memory.  The nodes have the settings of the setup.  Before the first reads, all
their files leave the page cache.
"""

import glob
import os
import re
import subprocess
from typing import Any

from servers import Failure, Tools

SETTINGS = ('durability=flush', 'clients=one', 'cache=none')
REGION = 4 << 20
STRIDE = 509  # regions between two requests; a prime, so none is left out


def disk_reads(folder: str) -> int:
    """Counts the reads of the disk that has FOLDER; 0 if that is unknown."""
    device = os.stat(folder).st_dev
    path = f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat'
    if not os.path.exists(path):
        return 0
    with open(path, encoding='ascii') as file:
        return int(file.read().split()[0])


def visit_regions(uri: str, regions: int, *options: str) -> float:
    """Returns the requests per second."""
    done = subprocess.run(
        ['qemu-img', 'bench', '-f', 'raw', '-t', 'none', '-s', '4k', '-d', '1',
         '-S', str(STRIDE * REGION), '-c', str(regions), *options, uri],
        capture_output=True, text=True, check=False)
    seconds = re.search(r'completed in ([0-9.]+) seconds', done.stdout)
    if seconds is None:
        raise Failure(f'the measurement has failed: {done.stderr}')
    return regions / max(float(seconds[1]), 0.001)


def drop_cache(path: str) -> None:
    with open(path, 'rb') as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(bench: Any, build: str) -> dict[str, float]:
    """Returns the requests per second of each job."""
    regions = {'smoke': 256, 'quick': 16384}.get(bench.mode, 65536)
    folder = bench.tools.folder
    pair = Tools(build, folder).pair('scattered', regions * REGION,
                                     SETTINGS).start()
    uri = pair.start_proxy()
    write = ('-w', '--pattern=7', '--flush-interval=256')
    rates = {'first writes': visit_regions(uri, regions, *write),
             'overwrites': visit_regions(uri, regions, *write)}
    for path in glob.glob(os.path.join(folder, 'scattered-?.img*')):
        drop_cache(path)
    for job in 'first reads', 'later reads':
        before = disk_reads(folder)
        rates[job] = visit_regions(uri, regions)
        bench.say(f'{build}: {job}: {rates[job]:.0f} a second, '
                  f'{(disk_reads(folder) - before) / regions:.2f} disk reads '
                  'for each')
    bench.stop_all()
    return rates
