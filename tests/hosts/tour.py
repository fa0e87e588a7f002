# SPDX-License-Identifier: BSD-3-Clause
"""A fixed sequence of all changes of the pair, with many volumes."""
from typing import List

import changes
import faults
import steps
from world import World

# For each pass of the tour, whether its commands are killed and repeated.
MODES = {"undisturbed": [False], "killed": [True], "both": [False, True]}
TOUR = [changes.reinstall, changes.new_network, changes.new_keys,
        changes.add_witness, changes.replace_lost_witness]


def create_guests(world: World, count: int) -> None:
    """Each disk gets data, and every other one a snapshot with older data.  A
    quarter of the guests keeps running, and one becomes a template."""
    for number in range(count):
        steps.create(world)
        guest = world.guests[-1]
        faults.wake_guests(world)
        world.wait_for_guests()
        if number % 2 == 0:
            steps.snapshot(world, guest)
            world.wait_for_guests()
        if number % 4 != 0:
            steps.stop(world, guest)
        if number == 1:
            steps.template(world, guest)
    faults.wait_until_healed(world)


def verify_unused(world: World) -> None:
    """Each guest that is off reads its whole disk."""
    for guest in world.guests:
        if steps.is_off(world, guest):
            steps.start(world, guest)
            world.wait_for_guests(rounds=1)
            steps.stop(world, guest)


def play(world: World, volumes: int, mode: str, names: List[str]) -> int:
    """Makes only the changes in NAMES.  Returns the number of passes."""
    world.must_interrupt = True
    create_guests(world, volumes)
    for is_killed in MODES[mode]:
        if world.cluster.witness:
            changes.remove_witness(world, is_killed)
        for one in TOUR:
            if one.__name__ in names:
                one(world, is_killed)
    if world.cluster.witness:
        faults.network_loss(world, world.cluster.members[0])
        faults.wait_until_healed(world)
    verify_unused(world)
    return len(MODES[mode])
