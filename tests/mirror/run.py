#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""A random test of a mirror on whole hosts, with duet from $BUILD.  Guests
write and verify, and rounds follow each other.  After each fault or step of an
administrator, each state that retention promises must exist, and must equal the
volumes at its time.  A broken promise must be reported within two intervals.
A power cut drops what was not synced.  The test needs root."""
import argparse
import contextlib
import random
import signal
import sys
import threading
import time
import traceback

from sites import PATIENCE

import administrator
import disasters
import faults
import losses
import placement
import sectors
from world import World

FILE_SYSTEMS = ["ext4", "xfs"]
STEPS = faults.STEPS + administrator.STEPS + disasters.STEPS + \
    placement.STEPS + sectors.STEPS + losses.STEPS


@contextlib.contextmanager
def time_limit(world):
    """An NBD request has no time limit, but fails when its host stops."""
    def stop_hosts():
        world.log("the step hangs")
        for machine in world.sites.all:
            machine.stop()

    timer = threading.Timer(5 * PATIENCE, stop_hosts)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()


def play(world, arguments):
    steps = [one for one in STEPS if one.__name__ in arguments.only
             and (arguments.cluster or one not in placement.STEPS)]
    end = time.monotonic() + arguments.seconds
    plan = [next(one for one in STEPS if one.__name__ == name)
            for name in arguments.plan]
    deck, count = plan[::-1], 0
    while deck if plan else time.monotonic() < end and count < arguments.steps:
        deck = deck or world.random.sample(steps, len(steps))
        has_burst = not plan and world.random.random() < 0.3
        with time_limit(world):
            for step in [faults.burst] * has_burst + [deck.pop()]:
                world.log(step.__name__)
                step(world)
            world.heal()
            world.check(reads_all=step in administrator.STEPS)
        world.wait(3 * world.random.random())
        count += 1
    faults.verify(world)
    world.check()
    return count


def show_stacks(machine):
    """Shows where a round waits, if one is running."""
    print(machine.run("""ps -e -o pid,etimes,wchan:20,args
        for pid in $(pgrep -x duetctl) $(pgrep -x duetctl > /dev/null &&
                                         pgrep -x nbdkit); do
          gdb -q -batch -p $pid -ex "thread apply all bt 12" 2>&1 | grep ^[#T]
        done""", check=False, timeout=PATIENCE).stdout)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--steps", type=int, default=sys.maxsize)
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 6))
    parser.add_argument("--cluster", action="store_true", help="the source has "
                        "four hosts, and its copies are moved and rebuilt")
    names = sorted({one.__name__ for one in STEPS})
    parser.add_argument("--only", nargs="+", choices=names, default=names,
                        metavar="STEP", help="only these of: %(choices)s")
    parser.add_argument("--plan", nargs="+", choices=names, default=[],
                        metavar="STEP", help="instead of random steps, these "
                        "in this order, with short pauses")
    parser.add_argument("--pause", type=float, default=1, metavar="FACTOR",
                        help="longer pauses lower the load")
    parser.add_argument("--file-system", choices=FILE_SYSTEMS,
                        help="of all disks; by default, odd seeds have xfs")
    arguments = parser.parse_args()
    file_system = arguments.file_system or FILE_SYSTEMS[arguments.seed % 2]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print("seed %d, on %s" % (arguments.seed, file_system), flush=True)
    world = World(arguments.seed, file_system,
                  0.1 if arguments.plan else arguments.pause, arguments.cluster)
    try:
        count = play(world, arguments)
    except (Exception, KeyboardInterrupt):
        traceback.print_exc()
        for machine in world.sites.all:
            print("== %s\n%s" % (machine.name, machine.journal("-n", "60")))
            print(machine.run("duetctl list", check=False).stdout)
            show_stacks(machine)
        print("failed: seed %d" % arguments.seed)
        return 1
    world.log("seed %d: %d steps, and all %d states were right"
              % (arguments.seed, count,
                 sum(len(one.states) for one in world.promises.values())))
    return 0


sys.exit(main())
