# SPDX-License-Identifier: BSD-3-Clause
"""The pair grows to four hosts while its guests run.  Copies then move and are
rebuilt, and hosts lose their power or their network in the middle of that.  No
guest may see an error, and no step of a user may be refused."""
import concurrent.futures
import contextlib
import glob
import os
import time
from typing import Iterator, List, Optional, Set

import faults
import steps
from cluster import Member
from rules import wait_for
from world import Guest, World

# The copies are small, so only this rate leaves time to interrupt their moves.
SETTINGS = "rebuild-after=20s resync-rate=1M"


class LargerWorld(World):
    """A host's "peer" is only the destination of its next migration."""

    def must_work(self, guest: Guest, at: Member) -> bool:
        return True

    def causes(self, at: Member, guest: Optional[Guest]) -> List[str]:
        return []

    def any_host(self, *excluded: Member) -> Member:
        return self.random.choice([one for one in self.cluster.up()
                                   if one not in excluded])

    def hosts_of(self, guest: Guest) -> List[Member]:
        names = self.cluster.up()[0].volumes()[guest.volume()]["placement"]
        return [one for one in self.cluster.members if one.name in names]

    def run(self, at: Member, line: str) -> None:
        self.log("%s# %s" % (at, line))
        self.commands += 1
        at.machine.run(line, timeout=600)


def copies_on(member: Member) -> Set[str]:
    return set(map(os.path.basename,
                   glob.glob(member.machine.folder + "/disk/*.img*")))


def health_problem(world: LargerWorld) -> str:
    """Each volume needs two current copies on running hosts, and no third."""
    world.check()
    up = world.cluster.up()
    for member in up:
        found = member.volumes()
        if set(found) != {one.volume() for one in world.guests}:
            return "%s lists %s" % (member, sorted(found))
        wanted = {name + ".img" for name, one in found.items()
                  if member.name in one["placement"]}
        if {one.split(".img.")[0].removesuffix(".img") + ".img"
                for one in copies_on(member)} != wanted:
            return "%s has the files %s" % (member, copies_on(member))
        for name, one in found.items():
            if one["problems"] or not one["healthy"] \
                    or len(set(one["placement"]) & set(map(str, up))) != 2:
                return "%s on %s: %s" % (name, member, one)
    return ""


def check_all(world: LargerWorld) -> None:
    wait_for(lambda: health_problem(world), 1)
    world.verify_guests()
    for guest in world.guests:
        world.any_host().run("duetctl verify " + guest.volume())
        for member in world.hosts_of(guest) if guest.snapshots else []:
            wait_for(lambda: "" if member.snapshots(guest.volume())
                     == faults.snapshot_names(guest)
                     else "%s has wrong snapshots of %s" % (member, guest), 1)


def user_steps(world: LargerWorld, count: int) -> None:
    for _ in range(count):
        for member in world.cluster.up():
            member.peer = world.any_host(member)
        steps.random_steps(world, 1)


def add_host(world: LargerWorld) -> Member:
    cluster = world.cluster
    at, new = world.any_host(), cluster.spares.pop(0)
    cluster.reinstall(new, new.name, new.number)
    cluster.add_node(new)
    world.run(at, "./duet-proxmox setup --yes --add=%s" % new)
    cluster.members.append(new)
    cluster.start_services(new)
    check_all(world)
    return new


def remove_host(world: LargerWorld, old: Member) -> None:
    cluster, at = world.cluster, world.any_host(old)
    for guest in world.guests:
        if guest.owner is old:
            old.peer = world.any_host(old)
            (steps.migrate if guest.workload else steps.move)(world, guest)
    cluster.leave(old)
    world.run(at, "duetctl host remove %s --yes" % old)
    if old.runs():
        cluster.switch_off(old)
    cluster.remove_node(old)
    cluster.members.remove(old)
    cluster.spares.append(old)
    world.run(at, "duet-proxmox setup --yes")
    check_all(world)


def cut_power(world: LargerWorld, member: Member) -> None:
    world.log("FAULT: %s loses its power" % member)
    faults.switch_off(world, member)


def recover(world: LargerWorld, member: Member) -> None:
    member.peer = world.any_host()
    faults.recover(world, member, chance=1)


def boot(world: LargerWorld, member: Member) -> None:
    world.log("REPAIR: boot %s" % member)
    world.cluster.boot(member)


def grow(world: LargerWorld) -> None:
    while len(world.running()) < steps.GUESTS_MIN:
        steps.create(world)
    faults.wake_guests(world)
    third = add_host(world)
    world.run(third, "printf '%%s\\n' %s >> /etc/duet/pair.conf && "
              "duetctl apply --yes" % SETTINGS)


def lose_two_hosts(world: LargerWorld) -> None:
    """The story of docs/operate.md."""
    alpha, beta, third = world.cluster.members
    for guest, target in zip(world.running(), [third, alpha, beta]):
        if guest.owner is not target:
            guest.owner.peer = target
            steps.migrate(world, guest)
        steps.snapshot(world, guest)
    faults.wake_guests(world)
    check_all(world)
    cut_power(world, alpha)
    recover(world, alpha)
    faults.wake_guests(world)
    check_all(world)
    world.log("FAULT: %s loses its disk" % beta)
    world.cluster.leave(beta)
    beta.data_disk.shut_down()
    world.verify_guests()
    boot(world, alpha)
    check_all(world)
    cut_power(world, beta)
    recover(world, beta)
    check_all(world)
    remove_host(world, beta)


@contextlib.contextmanager
def outage(world: LargerWorld, member: Member) -> Iterator[None]:
    """The host loses its power, or its network.  In the latter case it is not
    fenced, and its guests wait."""
    if world.chance(0.6):
        cut_power(world, member)
        yield
        boot(world, member)
    else:
        world.log("FAULT: %s loses its network" % member)
        world.cluster.leave(member)
        world.cluster.disconnect(member)
        yield
        world.log("REPAIR: connect %s" % member)
        world.cluster.connect(member)
        world.cluster.join(member)


def plain_move(world: LargerWorld, guest: Guest) -> None:
    world.run(world.any_host(), "duetctl move %s --from=%s" % (
        guest.volume(), world.random.choice(world.hosts_of(guest))))


def interrupted_move(world: LargerWorld, guest: Guest) -> None:
    hosts = world.hosts_of(guest)
    target = world.any_host(*hosts)
    victim = world.random.choice(hosts + [target])
    line = "duetctl move %s --from=%s --to=%s || true" % (
        guest.volume(), world.random.choice(hosts), target)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        command = pool.submit(world.run, world.any_host(victim), line)
        time.sleep(world.random.uniform(0.5, 6))
        with outage(world, victim):
            time.sleep(world.random.uniform(0, 15))
        command.result()
    # The job goes on if the command has ended without it.
    world.run(world.any_host(victim), "while duetctl jobs | "
              "grep -Eq 'move: (running|waiting)'; do sleep 2; done")


def interrupted_rebuild(world: LargerWorld, guest: Guest) -> None:
    lost = world.random.choice(world.hosts_of(guest))
    with outage(world, lost):
        if not lost.runs():
            recover(world, lost)
        wait_for(lambda: "the disk of guest %s is not rebuilt" % guest
                 if lost in world.hosts_of(guest) else "", 0.3)
        with outage(world, world.random.choice(world.hosts_of(guest))):
            time.sleep(world.random.uniform(0, 10))


def lost_host(world: LargerWorld, guest: Guest) -> None:
    """Users continue their work while the host is off."""
    lost = guest.owner
    cut_power(world, lost)
    recover(world, lost)
    check_all(world)
    user_steps(world, 4)
    boot(world, lost)


def replaced_host(world: LargerWorld, guest: Guest) -> None:
    remove_host(world, guest.owner)
    add_host(world)


ROUNDS = [*[interrupted_move] * 5, *[interrupted_rebuild] * 3,
          *[plain_move, lost_host] * 2, replaced_host]


def play(world: LargerWorld, seconds: int) -> int:
    """Returns the number of random rounds.  Without time for them, it plays a
    fixed sequence."""
    grow(world)
    if seconds == 0:
        lose_two_hosts(world)
    add_host(world)
    end, rounds = time.monotonic() + seconds, 0
    user_steps(world, 10)
    deck = world.random.sample(ROUNDS, len(ROUNDS))
    while time.monotonic() < end:
        deck[rounds % len(deck)](world, world.random.choice(world.guests))
        check_all(world)
        for guest in world.guests:
            if guest.was_running:
                guest.was_running = False
                steps.start(world, guest)
        user_steps(world, 4)
        wait_for(lambda: health_problem(world), 1)
        rounds += 1
    for guest in world.guests:
        if steps.is_off(world, guest):
            steps.start(world, guest)
    check_all(world)
    return rounds
