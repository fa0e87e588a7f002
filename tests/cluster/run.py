#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""A random test of a cluster of four hosts with duet's packages.  rounds.py has
the faults, and checks.py the rules.  It needs root, and tool-slow-disk in
$BUILD/tests."""
import argparse
import os
import random
import signal
import sys
import time
import traceback
from typing import List

if os.environ.get("DUET_OWN_MOUNTS") != "1":
    os.environ["DUET_OWN_MOUNTS"] = "1"
    os.execvp("unshare", ["unshare", "--mount", "--propagation", "private",
                          sys.executable, "-B"] + sys.argv)
HERE = os.path.dirname(os.path.realpath(__file__))
sys.path += [HERE + "/../proxmox", HERE + "/../hosts"]

import checks                                                   # noqa: E402
import damage                                                   # noqa: E402
import rounds                                                   # noqa: E402
from machines import NAMES                                      # noqa: E402
from rules import Broken                                        # noqa: E402
from scene import Scene                                         # noqa: E402

BY_NAME = {one.__name__: one for one in rounds.ROUNDS + damage.ROUNDS}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("packages", help="folder with the output of `make deb`")
    parser.add_argument("--seconds", type=int, default=600,
                        help="begin no round after this time")
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 6))
    parser.add_argument("--plan", nargs="+", choices=sorted(BY_NAME),
                        metavar="ROUND",
                        help="play only these, in this order, of: %(choices)s")
    parser.add_argument("--damage", choices=["yes", "no"],
                        help="play the rounds of damage.py, with or without "
                        "wrong bytes")
    parser.add_argument("--etcd", metavar="PROGRAM",
                        help="the hosts of --etcd-on get this version of etcd")
    parser.add_argument("--etcd-on", nargs="+", choices=NAMES, default=NAMES,
                        metavar="HOST", help="default: all of %(choices)s")
    parser.add_argument("--logs", default="build/cluster", metavar="FOLDER",
                        help="gets journals and status if the test fails")
    return parser.parse_args()


def play(scene: Scene, arguments: argparse.Namespace) -> None:
    scene.set_up(arguments.packages, "rebuild-after=3s")
    for name in "red", "blue":
        scene.create(name)
    for name in arguments.plan or []:
        rounds.play(scene, BY_NAME[name])
    end = time.monotonic() + (0 if arguments.plan else arguments.seconds)
    deck: List[rounds.Round] = []
    chosen = damage.ROUNDS if arguments.damage else rounds.ROUNDS
    while time.monotonic() < end:
        deck = deck or scene.random.sample(chosen, len(chosen))
        rounds.play(scene, deck.pop())


def main() -> int:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print("seed %d" % arguments.seed, flush=True)
    scene = Scene(arguments.seed)
    scene.flips_bits = arguments.damage != "no"
    try:
        for machine in scene.machines:
            if arguments.etcd and machine.name in arguments.etcd_on:
                machine.replace_etcd(arguments.etcd)
        play(scene, arguments)
        checks.check_no_crash(scene)
    except (Exception, KeyboardInterrupt) as error:
        if not isinstance(error, Broken):
            traceback.print_exc()
        scene.log("the test has failed")
        print("failed: seed %d: %s" % (arguments.seed, error), flush=True)
        folder = "%s/%d" % (arguments.logs, arguments.seed)
        os.makedirs(folder, exist_ok=True)
        scene.save_logs(folder)
        print("Steps, journals and status are in %s." % folder)
        return 1
    scene.log("seed %d: no rule was broken: %s" % (arguments.seed, ", ".join(
        "%s: %d" % one for one in sorted(scene.counts.items()))))
    return 0


sys.exit(main())
