# SPDX-License-Identifier: BSD-3-Clause
"""Healthy hard disks, which need 3 to 10 ms for a request.  Bursts of scattered
writes keep them busy for longer than ten times dead=.  Guests may be slowed
down, but no node may give up its own copy or that of its peer."""
import re
import time
from typing import Callable, Iterable, List

import nbd

import disks
import faults
from cluster import Member
from content import BLOCK, Content, data_of, stamps
from rules import Background, Broken, wait_for
from workload import MIB
from world import World

VOLUME, VOLUME_MIB = "burst", 64
BURST_MIB = 24                  # less than flush-after=
BURST_SECONDS = 600
# The messages of a node that gives up a copy because of its disk.
GIVEN_UP = re.compile(r".*(for ten times dead=|the peer's store failed).*")


def change_disks(world: World, change: Callable[[disks.Disk], None]) -> None:
    """The data disks have to be unmounted for that."""
    faults.switch_off(world, *world.cluster.members)
    for member in world.cluster.members:
        with member.data_disk.unmounted():
            change(member.data_disk)
        world.cluster.boot(member)
    faults.restart_guests(world)


def write(disk: nbd.NBD, content: Content, runs: Iterable[range]) -> None:
    """Writes each run of blocks with one request, and flushes at the end."""
    for blocks in runs:
        stamp = next(stamps)
        disk.pwrite(b"".join(data_of(one, stamp) for one in blocks),
                    blocks.start * BLOCK)
        content.end_write(blocks, stamp)
    disk.flush()


def whole_volume() -> List[range]:
    return [range(mib * MIB // BLOCK, (mib + 1) * MIB // BLOCK)
            for mib in range(VOLUME_MIB)]


def check_copies(world: World, since: float) -> None:
    """A copy may have returned meanwhile, so only the journal is reliable."""
    world.check()
    for member in world.cluster.members:
        found = GIVEN_UP.search(member.machine.journal("--since=@%d" % since))
        if found:
            raise Broken("a healthy copy was given up: " + found.group())


def burst(world: World, disk: nbd.NBD, content: Content) -> None:
    """The blocks are not adjacent, so the kernel cannot merge their writes."""
    firsts = world.random.sample(range(0, VOLUME_MIB * MIB // BLOCK, 2),
                                 BURST_MIB * MIB // BLOCK)
    began = time.time()
    job = Background(lambda: write(disk, content,
                                   (range(one, one + 1) for one in firsts)))
    while not job.ends_within(3):
        check_copies(world, began)
        if time.time() > began + BURST_SECONDS:
            raise Broken("a burst of writes hangs")
    job.result()
    world.log("    a burst of %d MiB has taken %d s"
              % (BURST_MIB, time.time() - began))


def set_delays(world: World, at: Member) -> None:
    """Sometimes, one host keeps its fast disk."""
    for member in world.random.choice([[at], [at.peer], *[[at, at.peer]] * 3]):
        delay_ms = world.random.randint(3, 10)
        world.log("    the disk of %s needs %d ms" % (member, delay_ms))
        member.data_disk.tell_tool("delay %d" % (delay_ms * 1000))


def slow_disks(world: World, member: Member) -> faults.Repairs:
    """A further client on MEMBER sends the bursts to a volume of its own.  The
    pair must be healthy."""
    faults.begin(world, "the hosts restart with hard disks")
    change_disks(world, disks.Disk.start_tool)
    member.run("duetctl create %s %dM" % (VOLUME, VOLUME_MIB))
    disk, content = nbd.NBD(), Content()
    disk.connect_unix(member.machine.path("/run/duetproxy/%s.sock" % VOLUME))
    Background(lambda: write(disk, content, whole_volume())).result()
    wait_for(lambda: "" if member.status(VOLUME)["state"] == "primary"
             else "the primary of %s does not follow its client" % VOLUME, 1)
    faults.wake_guests(world)
    began = time.time()
    set_delays(world, member)
    for _ in range(world.random.randint(1, 2)):
        burst(world, disk, content)
    world.wait_for_guests()
    check_copies(world, began)
    world.log("REPAIR: the hosts restart with fast disks")
    for one in world.cluster.members:
        one.data_disk.tell_tool("delay 0")
    for blocks in whole_volume():
        content.check(blocks, disk.pread(MIB, blocks.start * BLOCK))
    disk.shutdown()
    member.run("duetctl wait insync {0} --timeout=120 && duetctl verify {0} && "
               "duetctl delete {0} --data --yes".format(VOLUME))
    faults.begin(world, "both hosts lose their power")
    change_disks(world, disks.Disk.stop_tool)
    return []
