#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""measure.py SECONDS COUNT...: creates volumes on two hosts.  At each COUNT, it
measures the last creations, and the idle nodes of one host for SECONDS.  Prints
JSON for bench/volumes.py."""
import json
import statistics
import sys
import time

from host import Host, duet_pair

NODES = "$(pgrep -x nbdkit | sed 's,.*,/proc/&/task/*/schedstat,')"


def usage(host: Host) -> list[int]:
    """Returns the processor time of each thread of the nodes, in ns."""
    lines = host.run(f"cat {NODES}").stdout.splitlines()
    return [int(line.split()[0]) for line in lines]


def time_of(host: Host, command: str) -> float:
    begun = time.monotonic()
    host.run(command)
    return time.monotonic() - begun


def main() -> None:
    idle_s = float(sys.argv[1])
    alpha, _ = duet_pair("primary=holder", "peer-via=ssh")
    seconds: list[float] = []
    results = []
    for count in map(int, sys.argv[2:]):
        while len(seconds) < count:
            seconds.append(
                time_of(alpha, f"duetctl create disk{len(seconds)} 10G"))
        # Each host reloads all of its units once after new volumes.
        reload_s = statistics.median(time_of(alpha, "systemctl daemon-reload")
                                     for _ in range(3))
        time.sleep(10)  # the first flush is done, and spare threads have ended
        before = usage(alpha)
        time.sleep(idle_s)
        after = usage(alpha)
        results.append({
            "count": count, "create_s": statistics.median(seconds[-5:]),
            "reload_s": reload_s,
            "processor_percent": (sum(after) - sum(before)) / idle_s / 1e7,
            "threads": len(after)})
    json.dump(results, sys.stdout)


main()
