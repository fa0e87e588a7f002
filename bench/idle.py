# SPDX-License-Identifier: BSD-3-Clause
"""Resource use of idle volumes: many pairs, then a proxy and a guest for each.

The nodes have the settings of duetctl setup.  The guest has written once.

The memory of a process is its private memory plus its share of shared memory
(PSS).  Kernel memory (thread stacks, page tables, sockets) is reported
separately.  Processor time and wake-ups are summed over all threads.
"""

import os
import time
from typing import Any

import nbd  # type: ignore

from servers import Pair, free_port

KIB, GIB = 1 << 10, 1 << 30
KERNEL = ('KernelStack', 'PageTables', 'SUnreclaim')
NBDKIT_THREADS = 16  # nbdkit's default for each connection
LABELS = {'node': 'node, no client yet', 'serving': 'node, an idle proxy',
          'backup': 'its backup', 'proxy': 'the idle proxy'}


class Volume(Pair):  # type: ignore[misc]
    def node_parameters(self, _node: str) -> list[str]:
        return ['clients=one', 'durability=flush',
                'resync-queue=' + self.tools.path('queue'),
                f'http=127.0.0.1:{free_port()}']


def kib_of(path: str, keys: tuple[str, ...]) -> int:
    with open(path, encoding='ascii') as lines:
        return sum(int(line.split()[1]) for line in lines
                   if line.partition(':')[0] in keys)


def usage_of(pid: int) -> tuple[int, int, int]:
    """Returns (processor time in ns, wake-ups, threads) of a process."""
    ran = woken = 0
    tasks = os.listdir(f'/proc/{pid}/task')
    for task in tasks:
        folder = f'/proc/{pid}/task/{task}'
        with open(f'{folder}/schedstat', encoding='ascii') as stat:
            ran += int(stat.read().split()[0])
        woken += kib_of(f'{folder}/status', ('voluntary_ctxt_switches',))
    return ran, woken, len(tasks)


def measure(bench: Any, pids: list[int], kernel_kib: int) -> dict[str, float]:
    """Returns the average resource use of the processes PIDS.

    KERNEL_KIB is the kernel's memory use before they were started.
    """
    kernel = kib_of('/proc/meminfo', KERNEL) - kernel_kib
    begun, before = time.monotonic(), [usage_of(pid) for pid in pids]
    time.sleep(bench.scale.idle_s)
    seconds, after = time.monotonic() - begun, [usage_of(pid) for pid in pids]

    def rate_of(field: int) -> float:
        return sum(new[field] - old[field] for old, new
                   in zip(before, after)) / seconds / len(pids)

    return {
        'count': len(pids),
        'bytes': sum(kib_of(f'/proc/{pid}/smaps_rollup', ('Pss',))
                     for pid in pids) * KIB / len(pids),
        'kernel_bytes': kernel * KIB / len(pids),
        'processor_percent': rate_of(0) / 1e9 * 100,
        'wakeups_per_second': rate_of(1),
        'threads': sum(one[2] for one in after) / len(pids),
    }


def run(bench: Any) -> dict[str, Any]:
    count = bench.scale.volumes
    kernel = kib_of('/proc/meminfo', KERNEL)
    pairs = [Volume(bench.tools, f'idle{i}', 10 * GIB, patient=False,
                    threads=NBDKIT_THREADS) for i in range(count)]
    bench.say(f'idle: {count} volumes')
    for pair in pairs:
        pair.start()
    # Restart one node of each pair, as after a reboot of its machine.
    for pair in pairs:
        pair.kill_node('a')
    begun = time.monotonic()
    for pair in pairs:
        pair.start_node('a')
    started_s = time.monotonic() - begun
    for pair in pairs:
        pair.wait_insync()
    results: dict[str, Any] = {
        'start_s': started_s, 'insync_s': time.monotonic() - begun}
    nodes = [pair.nodes['a'].process.pid for pair in pairs]
    time.sleep(bench.scale.region_idle_s)
    results['node'] = measure(bench, nodes, kernel)
    # The peers run on this machine too, and use half of the kernel memory.
    results['node']['kernel_bytes'] /= 2
    kernel = kib_of('/proc/meminfo', KERNEL)
    guests = [nbd.NBD() for _ in pairs]
    for pair, guest in zip(pairs, guests):
        guest.connect_uri(pair.start_proxy())
        guest.pwrite(bytes(4 * KIB), 0, nbd.CMD_FLAG_FUA)
    roles = [[pair.nodes[node].process.pid for node in pair.wait_primary()]
             for pair in pairs]
    # The nodes clear the bit of that write, and take a sample of its region.
    time.sleep(3 * bench.scale.region_idle_s)
    results['proxy'] = measure(
        bench, [pair.proxy_servers[0].process.pid for pair in pairs], kernel)
    for role, pids in zip(('serving', 'backup'), zip(*roles)):
        results[role] = measure(bench, list(pids), kernel)
        # The additional kernel memory was already counted for the proxy.
        results[role]['kernel_bytes'] = results['node']['kernel_bytes']
    bench.stop_all()
    return results
