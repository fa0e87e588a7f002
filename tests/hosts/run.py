#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""A random test of whole hosts with duet's packages.  Guests write and verify,
while steps of users, faults, changes of the pair and mistakes follow each
other.  The test uses the storage code of Proxmox VE if PVE_SRC names its
sources, and otherwise a stand-in.  It needs root."""
import argparse
import os
import random
import re
import signal
import sys
import time
import traceback
from typing import Callable, List

if os.environ.get("DUET_OWN_MOUNTS") != "1":
    os.environ["DUET_OWN_MOUNTS"] = "1"
    os.execvp("unshare", ["unshare", "--mount", "--propagation", "private",
                          sys.executable, "-B"] + sys.argv)
sys.path.append(os.path.dirname(os.path.realpath(__file__)) + "/../proxmox")

import changes                                                  # noqa: E402
import clones                                                   # noqa: E402
import cuts                                                     # noqa: E402
import faults                                                   # noqa: E402
import larger                                                   # noqa: E402
import slow                                                     # noqa: E402
import steps                                                    # noqa: E402
import successor                                                # noqa: E402
import tour                                                     # noqa: E402
from cluster import Cluster, Member                             # noqa: E402
from rules import Broken, wait_for                              # noqa: E402
from world import World                                         # noqa: E402

Fault = Callable[[World, Member], faults.Repairs]
# These faults need a healthy pair, and repair it themselves.
SINGLE_FAULTS: List[Fault] = [faults.hung_disk, faults.full_pools,
                              *[slow.slow_disks] * 2,
                              *[cuts.cut_in_step] * 6]
ALL_FAULTS = faults.FAULTS + faults.WITNESS_FAULTS + SINGLE_FAULTS
ALL_CHANGES = changes.CHANGES + successor.CHANGES
FILE_SYSTEMS = ["ext4", "xfs"]


def parse_arguments() -> argparse.Namespace:
    names = sorted({one.__name__ for one in ALL_FAULTS})
    known = sorted({one.__name__ for one in ALL_CHANGES})
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("packages", help="folder with the output of `make deb`")
    parser.add_argument("--seconds", type=int, default=600,
                        help="begin no round after this time")
    parser.add_argument("--rounds", type=int, default=sys.maxsize,
                        help="end after so many rounds")
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 6))
    parser.add_argument("--faults", nargs="+", choices=names, default=names,
                        metavar="FAULT", help="only these of: %(choices)s")
    parser.add_argument("--changes", nargs="*", choices=known, default=known,
                        metavar="CHANGE", help="only these of: %(choices)s")
    parser.add_argument("--tour", nargs="?", const="both", choices=tour.MODES,
                        help="instead of random rounds, make each change of "
                        "the pair: undisturbed, killed and repeated, or both")
    parser.add_argument("--plan", nargs="+", metavar="FAULT",
                        help="instead of random rounds, cause these faults, "
                        "changes, or power cuts such as rename:during:both (%s)"
                        % ":".join(map("|".join, (cuts.STEPS, cuts.MOMENTS,
                                                  cuts.HOSTS))))
    parser.add_argument("--cluster", action="store_true",
                        help="let the pair grow, and play rounds with moves "
                        "and rebuilds on four hosts")
    parser.add_argument("--clones", action="store_true",
                        help="linked clones on three hosts, while each host "
                        "hangs, loses its power, or has a disk that hangs")
    parser.add_argument("--cuts", type=float, default=0.4, metavar="CHANCE",
                        help="of a power cut during a change, and after it")
    parser.add_argument("--file-system", choices=FILE_SYSTEMS,
                        help="of all disks; by default, odd seeds have xfs")
    parser.add_argument("--volumes", type=int, default=20,
                        help="for --tour; a quarter of them is in use")
    parser.add_argument("--without", nargs="+", default=[], metavar="STEP",
                        choices=[one[0].__name__ for one in steps.STEPS],
                        help="omit these random steps of: %(choices)s")
    parser.add_argument("--dead", type=int, default=3000, metavar="MS",
                        help="dead= of the volumes; the default avoids "
                        "failovers that are caused by a busy machine")
    parser.add_argument("--logs", default="build/hosts", metavar="FOLDER",
                        help="gets journals and status if the test fails")
    return parser.parse_args()


def one_round(world: World, first: Fault, second: Fault) -> None:
    """One or two faults begin, and are repaired in any order."""
    repairs: faults.Repairs = []
    for fault in [first, second] if world.chance(0.35) else [first]:
        if world.cluster.up():
            steps.random_steps(world, world.random.randint(1, 4))
            repairs += fault(world, world.random.choice(world.cluster.up()))
    world.random.shuffle(repairs)
    for repair in repairs:
        steps.random_steps(world, world.random.randint(0, 3))
        repair()
    steps.random_steps(world, world.random.randint(0, 2))


def witness_round(world: World, fault: Fault) -> None:
    """A second fault could stop the volumes, so this one is alone."""
    faults.wait_until_healed(world)
    changes.need_witness(world)
    for repair in fault(world, world.cluster.members[0]):
        steps.random_steps(world, world.random.randint(1, 4))
        repair()


def check_no_crash(world: World) -> None:
    """systemd restarts a node or proxy so fast that guests may not notice."""
    for member in world.cluster.used_machines():
        crash = re.search(r"duet\S*\.service: .*status=\d+/(SEGV|ABRT|BUS|FPE)",
                          member.journal())
        if crash:
            raise Broken("crash on %s: %s" % (member, crash.group()))


def play(world: World, arguments: argparse.Namespace) -> int:
    """Returns the number of rounds."""
    end = time.monotonic() + arguments.seconds
    kinds = [one for one in ALL_FAULTS if one.__name__ in arguments.faults]
    seconds = [one for one in kinds if one in faults.FAULTS]
    wanted = [one for one in ALL_CHANGES if one.__name__ in arguments.changes]
    deck: List[Fault] = []
    change_deck: List[changes.Change] = []
    rounds = 0
    for _ in range(steps.GUESTS_MIN):
        steps.create(world)
    while time.monotonic() < end and rounds < arguments.rounds:
        deck = deck or world.random.sample(kinds, len(kinds))
        steps.random_steps(world, 2)
        if wanted and world.chance(0.8):
            change_deck = change_deck or world.random.sample(wanted,
                                                             len(wanted))
            changes.random_change(world, change_deck.pop())
        if deck[-1] in faults.WITNESS_FAULTS:
            witness_round(world, deck.pop())
        elif deck[-1] in SINGLE_FAULTS:
            faults.wait_until_healed(world)
            deck.pop()(world, world.random.choice(world.cluster.members))
        else:
            one_round(world, deck.pop(), world.random.choice(seconds))
        rounds += 1
        # Sometimes, the next fault interrupts the resync.
        if world.chance(0.8):
            faults.wait_until_healed(world)
    verify_all(world)
    return rounds


def follow_plan(world: World, plan: List[str]) -> int:
    """Each fault is repaired before the next one begins."""
    known = {one.__name__: one for one in ALL_FAULTS}
    known_changes = {one.__name__: one for one in ALL_CHANGES}
    for _ in range(2):
        steps.create(world)
    for item in plan:
        faults.wait_until_healed(world)
        if ":" in item:
            cuts.cut_step(world, *item.split(":"))
        elif item in known_changes:
            changes.random_change(world, known_changes[item])
        elif known[item] in faults.WITNESS_FAULTS:
            witness_round(world, known[item])
        else:
            world.wait_for_guests()
            for repair in known[item](world, world.guests[0].owner):
                repair()
    verify_all(world)
    return len(plan)


def verify_all(world: World) -> None:
    faults.wait_until_healed(world)
    for guest in world.guests:
        if steps.is_off(world, guest):
            steps.start(world, guest)
    world.verify_guests()
    wait_for(lambda: faults.primary_problem(world), 1)


def main() -> int:
    arguments = parse_arguments()
    source = os.environ.get("PVE_SRC")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    file_system = arguments.file_system or FILE_SYSTEMS[arguments.seed % 2]
    print("seed %d, on %s, with %s" % (
        arguments.seed, file_system,
        "Proxmox VE's code" if source else "the stand-in"), flush=True)
    cluster = Cluster(arguments.packages, source, arguments.dead, file_system)
    kind = larger.LargerWorld if arguments.cluster or arguments.clones \
        else World
    world = kind(cluster, arguments.seed, arguments.without)
    world.cut_chance = arguments.cuts
    try:
        if isinstance(world, larger.LargerWorld):
            rounds = clones.play(world) if arguments.clones \
                else larger.play(world, arguments.seconds)
        elif arguments.tour:
            rounds = tour.play(world, arguments.volumes, arguments.tour,
                               arguments.changes)
        elif arguments.plan:
            rounds = follow_plan(world, arguments.plan)
        else:
            rounds = play(world, arguments)
        check_no_crash(world)
    except (Exception, KeyboardInterrupt) as error:
        if not isinstance(error, Broken):
            traceback.print_exc()
        world.log("the test has failed")
        print("failed: seed %d: %s" % (arguments.seed, error), flush=True)
        folder = "%s/%d" % (arguments.logs, arguments.seed)
        os.makedirs(folder, exist_ok=True)
        cluster.save_logs(folder, world.history)
        print("Steps, journals and status are in %s." % folder)
        return 1
    world.log("seed %d: no rule was broken in %d rounds, with %d steps of "
              "which %d were refused for a cause, %d commands of which %d were "
              "killed, %d mistakes, and %d power cuts"
              % (arguments.seed, rounds, world.attempts, world.refusals,
                 world.commands, world.kills, world.mistakes, world.power_cuts))
    return 0


sys.exit(main())
