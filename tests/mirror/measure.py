#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""measure.py MIB TURNS: measures rounds that send MIB of changes, and prints
JSON for bench/mirror.py.  The guest's latency is measured TURNS times without a
round and with one."""
import json
import os
import random
import shutil
import statistics
import sys
import threading
import time

from sites import LINE_BITS, MIB, Sites, connect

PIECE = 64 << 10
GUEST_AREA = 8 * MIB            # the guest writes here, 100 times a second
SLOT = 16 * MIB                 # distance between the changed pieces
SSD_SYNC_US = 2000


def timed(action):
    begun = time.monotonic()
    action()
    return time.monotonic() - begun


def change(machine, length):
    """Writes pieces that cannot be compressed, all over the volume."""
    disk = connect(machine, "large")
    for slot in random.sample(range(1, disk.get_size() // SLOT),
                              length // PIECE):
        disk.pwrite(os.urandom(PIECE), slot * SLOT)
    disk.shutdown()


def guest_p99_ms(machine, action):
    """Returns the guest's latency while ACTION runs."""
    disk, data, seconds = connect(machine, "large"), os.urandom(4096), []
    other = threading.Thread(target=action)
    other.start()
    while other.is_alive():
        offset = random.randrange(0, GUEST_AREA, len(data))
        seconds.append(timed(lambda: disk.pwrite(data, offset)))
        time.sleep(0.01)
    disk.shutdown()
    return sorted(seconds)[len(seconds) * 99 // 100] * 1e3


def slow_down_syncs(machine):
    """Restarts the node, so that its fdatasync takes as long as on an SSD."""
    library, folder = "/usr/lib/sync-delay.so", "/run/systemd/system/duet@large"
    shutil.copy(os.environ["BUILD"] + "/tests/preload-sync-delay.so",
                machine.path(library))
    os.makedirs(machine.path(folder + ".service.d"))
    with open(machine.path(folder + ".service.d/delay.conf"), "w") as unit:
        unit.write("[Service]\nEnvironment=LD_PRELOAD=%s SYNC_DELAY_US=%d\n"
                   % (library, SSD_SYNC_US))
    machine.run("systemctl daemon-reload && systemctl restart duet@large && "
                "duetctl wait insync large")


def main():
    length = int(sys.argv[1]) * MIB
    # The line and the other site take no processor time from a real pair.
    sites = Sites(far_cpus={max(os.sched_getaffinity(0))})
    alpha = sites.alpha
    sites.create("large", "1T")
    sites.add_mirror(False, "--interval=7d")
    for machine in sites.all:
        machine.run("systemctl stop duet-mirror@offsite.timer")

    def sync():
        alpha.run("duetctl mirror sync offsite")

    sync()
    change(alpha, length)
    before = sites.sent_bytes()
    seconds = timed(sync)
    sent = sites.sent_bytes() - before
    unchanged = statistics.median(timed(sync) for _ in range(3))

    def latencies():
        normal, during = [], []
        for _ in range(int(sys.argv[2])):
            sync()
            change(alpha, length)
            normal.append(guest_p99_ms(alpha, lambda: time.sleep(seconds)))
            during.append(guest_p99_ms(alpha, sync))
        return {"normal_ms": statistics.median(normal),
                "round_ms": statistics.median(during)}

    in_memory = latencies()
    for machine in sites.source:
        slow_down_syncs(machine)
    json.dump({"changed_bytes": length, "sent_bytes": sent, "seconds": seconds,
               "line_bytes_per_second": LINE_BITS / 8,
               "unchanged_seconds": unchanged,
               "p99": {"memory": in_memory, "ssd": latencies()}}, sys.stdout)


main()
