# SPDX-License-Identifier: BSD-3-Clause
"""Another machine replaces a host of the pair.  It is new or was retired
earlier, and may have the old host's name or address.  The administrator first
tries some wrong commands."""
from typing import List

import changes
import command
import faults
import mistakes
import settings
import steps
from cluster import Member
from rules import Broken
from world import World


def lose_host(world: World, old: Member, keeps_running: bool) -> None:
    """All guests end up on the other host."""
    if keeps_running or world.chance(0.3):
        changes.evacuate(world, old)
    faults.begin(world, "%s %s" % (old, "stops its nodes" if keeps_running
                                   else "is lost"))
    if keeps_running:
        world.cluster.leave(old)
        old.run("systemctl stop 'duet@*'")
        world.cluster.publish_members()
    else:
        faults.switch_off(world, old)
    faults.distrust(world, old)
    faults.wait_until_noticed(world)
    faults.recover(world, old, chance=1)


def leave_tasks(world: World) -> None:
    """These steps wait for a host that never returns."""
    unneeded = [one for one in world.guests if steps.can_be_deleted(world, one)]
    if unneeded and world.chance(0.6):
        steps.delete(world, world.random.choice(unneeded))
    if steps.has_room(world) and world.chance(0.6):
        steps.create(world)


def choose_successor(world: World, old: Member) -> Member:
    """Returns a machine that has joined the cluster."""
    cluster = world.cluster
    new = max(world.random.sample(cluster.spares, 2),
              key=lambda one: one.is_retired and world.chance(0.5))
    names, numbers = cluster.free_names(), cluster.free_numbers()
    if new.is_retired and new.name in names and world.chance(0.7):
        mistakes.boot_spare(world, new)
    else:
        # The old name and address are more likely than each other one.
        names += [old.name] * (old.name in names)
        numbers += [old.number] * (old.number in numbers)
        cluster.reinstall(new, world.random.choice(names),
                          world.random.choice(numbers))
    cluster.add_node(new)
    world.log("%s %s joins the cluster" % (
        "the retired" if new.is_retired else "the new", new.label()))
    return new


def clear_old_copies(world: World, at: Member, new: Member) -> None:
    """Only the administrator deletes the volumes of a retired machine."""
    names = sorted(new.volumes()) if new.is_retired else []
    if names:
        mistakes.must_refuse(world, at, mistakes.setup_with(new),
                             "has an old copy", new.machine)
    for name in names:
        new.run("duetctl delete %s --data --yes --peer-via=none" % name)


def check_stopped(old: Member) -> None:
    """OLD has answered during the setup, so it knows that it is retired."""
    output = old.run("systemctl start --all 'duet@*'; duetctl list", False)
    if "retired" not in output or old.run("ps -C nbdkit -o pid=", False):
        raise Broken("%s does not behave as retired: %s" % (old, output))


def replace_host(world: World, is_killed: bool) -> None:
    cluster, old = world.cluster, changes.any_host(world)
    at, keeps_running = old.peer, world.chance(0.2)
    keys = {name: settings.read_conf(at, name) for name in settings.KEYS}
    with changes.change(world, "replace %s" % old.label()):
        lose_host(world, old, keeps_running)
        data = mistakes.data_of(old)
        if not keeps_running and world.chance(0.7):
            cluster.remove_node(old)
        if world.chance(0.6):
            world.random.choice(mistakes.WRONG_SUCCESSORS)(world, at)
        new = choose_successor(world, old)
        if not keeps_running and new.name != old.name:
            leave_tasks(world)
        if world.chance(0.4):
            mistakes.must_refuse(world, new, mistakes.setup_with(at),
                                 "belongs to|retired", new.machine)
        clear_old_copies(world, at, new)
        cluster.replace(old, new)
        line = "%s --network=%s" % (mistakes.setup_with(new), cluster.network())
        if not is_killed and world.chance(0.4):
            mistakes.at_once(world, (at, line), (new, mistakes.setup_with(at)))
        else:
            command.run(world, at, line, is_killed, heals=False)
        changes.finish_new_host(world, new)
        settings.check_new_keys(world, keys)
        if mistakes.data_of(old) != data:
            raise Broken("the data of the retired %s was changed" % old)
        if keeps_running:
            check_stopped(old)
            mistakes.put_away(world, old)
        cluster.remove_node(old)
    if world.chance(0.6):
        with changes.change(world, "the old host returns"):
            mistakes.switch_on_retired(world, old)
    changes.spread_guests(world)


# The deck of changes with other machines, and of mistakes.
CHANGES: List[changes.Change] = [
    *[replace_host] * 3, *[mistakes.two_commands] * 2, mistakes.third_host,
    mistakes.retired_host_returns]
