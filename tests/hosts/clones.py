# SPDX-License-Identifier: BSD-3-Clause
"""Five linked clones on three hosts read their template, while each host in
turn is frozen, gets a disk that hangs, and loses its power.  No clone may see
an error, or wait longer than the guests with ordinary disks."""
import contextlib
import time
from typing import Callable, ContextManager, Iterator, List

import disks
import larger
import slow
import steps
from cluster import STORE, Member
from content import Content
from larger import LargerWorld
from rules import Broken, wait_for
from workload import Workload
from world import Guest

CLONES = 5
TOLERANCE = 1.0     # seconds, for a busy machine
Fault = Callable[[LargerWorld, Member], ContextManager[None]]


def workload_of(guest: Guest) -> Workload:
    assert guest.workload
    return guest.workload


def create(world: LargerWorld, at: Member) -> Guest:
    vmid = next(world.numbers)
    volid = at.call("vdisk_alloc", STORE, vmid, "raw", None,
                    steps.MIB_NEW * 1024)
    guest = steps.new_guest(world, at, vmid, volid, steps.MIB_NEW)
    steps.write_config(world, guest)
    world.guests.append(guest)
    steps.start(world, guest)
    return guest


def create_ordinary(world: LargerWorld, at: Member, other: Member) -> None:
    guest = create(world, at)
    if other not in world.hosts_of(guest):
        old = next(one for one in world.hosts_of(guest) if one is not at)
        world.run(at, "duetctl move %s --from=%s --to=%s"
                  % (guest.volume(), old, other))


def create_template(world: LargerWorld) -> Guest:
    guest = create(world, world.cluster.members[0])
    with workload_of(guest).paused():
        for _ in range(200):
            workload_of(guest).write(may_free=False)
    steps.stop(world, guest, may_kill=False)
    steps.template(world, guest)
    return guest


def create_clone(world: LargerWorld, base: Guest, at: Member) -> None:
    vmid = next(world.numbers)
    steps.activate(world, base, base.owner)
    volid = at.call("vdisk_clone", base.volid, vmid)
    guest = steps.new_guest(world, at, vmid, volid, base.mib)
    guest.base, guest.content = base, Content(base.content.readable)
    guest.written_mib = 1
    steps.write_config(world, guest)
    world.guests.append(guest)


def start_all(world: LargerWorld) -> None:
    for guest in world.guests:
        if not guest.workload and not guest.is_template:
            steps.start(world, guest)
    for guest in world.running():
        workload_of(guest).is_idle = False
    larger.check_all(world)


@contextlib.contextmanager
def frozen(world: LargerWorld, member: Member) -> Iterator[None]:
    world.cluster.leave(member)
    member.freeze()
    yield
    member.thaw()
    world.cluster.join(member)


@contextlib.contextmanager
def hung_disk(world: LargerWorld, member: Member) -> Iterator[None]:
    world.cluster.leave(member)
    member.data_disk.tell_tool("hang rwf")
    yield
    member.data_disk.tell_tool("work")
    world.cluster.join(member)


@contextlib.contextmanager
def power_cut(world: LargerWorld, member: Member) -> Iterator[None]:
    larger.cut_power(world, member)
    yield
    larger.boot(world, member)


def longest_wait(guests: List[Guest]) -> float:
    return max(workload_of(one).longest for one in guests)


def try_fault(world: LargerWorld, fault: Fault, member: Member) -> None:
    guests = [one for one in world.running()
              if fault is hung_disk or one.owner is not member]
    for guest in guests:
        workload_of(guest).longest = 0
    with fault(world, member):
        time.sleep(1)
        goals = [(workload_of(one), workload_of(one).rounds + 30)
                 for one in guests]

        def problem() -> str:
            world.check()
            return " ".join("guest %s waits." % one.vm.name
                            for one, goal in goals if one.rounds < goal)

        wait_for(problem)
        clones = longest_wait([one for one in guests if one.base])
        others = longest_wait([one for one in guests if not one.base])
    world.log("%s, %s: clones have waited for %.2f s, other guests for %.2f s"
              % (member, fault.__name__, clones, others))
    if clones > others + TOLERANCE:
        raise Broken("linked clones wait longer than other guests")
    start_all(world)


def play(world: LargerWorld) -> int:
    """Returns the number of faults."""
    larger.add_host(world)
    members = world.cluster.members
    slow.change_disks(world, disks.Disk.start_tool)
    base = create_template(world)
    for at, other in zip(members, members[1:] + members[:1]):
        at.peer = other
        create_ordinary(world, at, other)
    for number in range(CLONES):
        create_clone(world, base, members[number % len(members)])
    start_all(world)
    faults: List[Fault] = [frozen, hung_disk, power_cut]
    for fault in faults:
        for member in members:
            try_fault(world, fault, member)
    return len(faults) * len(members)
