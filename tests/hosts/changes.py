# SPDX-License-Identifier: BSD-3-Clause
"""What the administrator does with the pair, each with one command.  A change
begins and ends with two copies of all volumes, while guests write."""
import contextlib
from typing import Callable, Dict, Iterator, List, Optional

import command
import faults
import settings
import steps
from cluster import Member
from rules import Broken
from witness import Witness
from world import World

SETUP = "duet-proxmox setup --yes"


def checksums(world: World, member: Member) -> Dict[str, str]:
    """Returns checksums of all data that no guest can change."""
    found = {}
    for guest in world.guests:
        volume = guest.volume()
        if not guest.workload:
            found[volume] = member.run("cksum < /var/lib/duet/%s.img" % volume)
        for name in faults.snapshot_names(guest):
            found[volume + "@" + name] = member.snapshot_hash(volume, name)
    return found


@contextlib.contextmanager
def change(world: World, text: str) -> Iterator[None]:
    """Checks the result of the command in the body."""
    before = checksums(world, world.cluster.members[0])
    world.log("CHANGE: " + text)
    faults.wake_guests(world)
    yield
    settings.check(world)
    faults.wait_until_healed(world)
    for member in world.cluster.members:
        after = checksums(world, member)
        if changed := [one for one in before.keys() & after.keys()
                       if after[one] != before[one]]:
            raise Broken("wrong data on %s in %s" % (member, changed))
    world.verify_guests()


def any_host(world: World) -> Member:
    return world.random.choice(world.cluster.members)


def evacuate(world: World, member: Member) -> None:
    """The running guests leave the host.  Other guests stay."""
    for guest in world.running(member):
        steps.migrate(world, guest)
    faults.wake_guests(world)
    world.wait_for_guests()


def spread_guests(world: World) -> None:
    for guest in world.running():
        if world.chance(0.5):
            steps.migrate(world, guest)


def finish_new_host(world: World, member: Member) -> None:
    """Call when the setup has succeeded.  It may have had a power cut."""
    world.cluster.start_services(member)
    command.maybe_cut_all(world)
    faults.restart_guests(world)


def reinstall(world: World, is_killed: bool) -> None:
    cluster, member = world.cluster, any_host(world)
    evacuate(world, member)
    with change(world, "reinstall %s" % member):
        if world.chance(0.5):
            faults.stop_host(world, member)
        else:
            faults.switch_off(world, member)
        world.is_healthy = False
        faults.distrust(world, member)
        faults.wait_until_noticed(world)
        cluster.reinstall(member, member.name, member.number)
        cluster.add_node(member)
        command.run(world, member.peer, "./" + SETUP, is_killed, heals=False)
        finish_new_host(world, member)
    spread_guests(world)


def new_network(world: World, is_killed: bool) -> None:
    cluster = world.cluster
    old = cluster.subnet
    with change(world, "a new network"):
        cluster.add_subnet()
        command.run(world, any_host(world),
                    "%s --network=%s" % (SETUP, cluster.network()), is_killed)
        cluster.remove_subnet(old)


def new_keys(world: World, is_killed: bool) -> None:
    at = any_host(world)
    old = {name: settings.read_conf(at, name) for name in settings.KEYS}
    with change(world, "new keys"):
        command.run(world, at, "duetctl apply --new-keys --yes", is_killed, 3)
        settings.check_new_keys(world, old)


def use_witness(world: World, witness: Optional[Witness],
                is_killed: bool) -> None:
    cluster = world.cluster
    # No resync ends without the witness, so only the command heals the pair.
    is_lost = cluster.witness is not None and not cluster.witness.is_up
    words = "remove"
    if witness:
        witness.boot()
        words = "%s %s" % ("replace" if cluster.witness else "add",
                           witness.destination)
    command.run(world, any_host(world), "duetctl witness %s --yes" % words,
                is_killed, heals=not is_lost)
    cluster.witness = witness
    if is_lost:
        command.maybe_cut_all(world)
        faults.restart_guests(world)


def other_machine(world: World) -> Witness:
    return world.random.choice([one for one in world.cluster.third_machines
                                if one is not world.cluster.witness])


def add_witness(world: World, is_killed: bool) -> None:
    """An existing witness moves to the other machine."""
    witness = other_machine(world)
    with change(world, "the witness is %s" % witness):
        use_witness(world, witness, is_killed)


def remove_witness(world: World, is_killed: bool) -> None:
    with change(world, "no witness"):
        use_witness(world, None, is_killed)


def replace_lost_witness(world: World, is_killed: bool) -> None:
    if not world.cluster.witness:
        add_witness(world, is_killed)
    lost = world.cluster.witness
    assert lost
    faults.lose_witness(world)
    world.lost_witnesses.update(lost.instances())
    witness = other_machine(world)
    with change(world, "%s replaces the lost witness" % witness):
        use_witness(world, witness, is_killed)


def longer_lease(world: World, is_killed: bool) -> None:
    """The holder's host wins a network cut only if it reaches the witness
    within lease=.  The default is too short for a busy machine."""
    at = any_host(world)
    with change(world, "a longer lease"):
        at.run("cd /etc/duet; echo lease=%d >> pair.conf; sync pair.conf"
               % (2000 * world.cluster.dead_seconds))
        command.run(world, at, "duetctl apply --yes", is_killed)


Change = Callable[[World, bool], None]
# Other changes and faults add a witness, so its removal is in the deck twice.
CHANGES: List[Change] = [reinstall, new_network, new_keys, add_witness,
                         replace_lost_witness, remove_witness, remove_witness]


def need_witness(world: World) -> None:
    """Call while the pair is healthy."""
    if not world.cluster.witness:
        add_witness(world, world.chance(0.5))
    if "lease=" not in settings.read_conf(world.cluster.members[0],
                                          "pair.conf"):
        longer_lease(world, world.chance(0.5))


def random_change(world: World, one: Change) -> None:
    faults.wait_until_healed(world)
    if one is remove_witness and not world.cluster.witness:
        one = add_witness
    one(world, world.chance(0.6))
    if world.cluster.witness:
        need_witness(world)
