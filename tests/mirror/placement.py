# SPDX-License-Identifier: BSD-3-Clause
"""Steps for a cluster: a copy gets another host while rounds run."""
from sites import MIB, duetctl
from world import World

from faults import burst, catch_up, host_off, running

SYNC = "duetctl mirror sync offsite"


def move_in_round(world: World) -> None:
    """A round and a move take snapshots of a volume that its guest writes."""
    volume = world.random.choice(world.volumes())
    burst(world)
    with running(world.random.choice(world.starters), SYNC):
        world.move(volume)
    catch_up(world)


def move_both_copies(world: World) -> None:
    """Afterwards, a round still sends only the changes."""
    guest = world.guests[-1]
    burst(world)
    with world.calm():
        catch_up(world)
        before = world.sites.sent_bytes()
        for machine in world.sites.hosts_of(guest.names[0]):
            guest.write_each_disk()
            world.move(guest.names[0], machine)
        catch_up(world)
        sent = world.sites.sent_bytes() - before
        assert sent < 2 * MIB, "%d bytes were sent again" % sent


def rebuild(world: World) -> None:
    """A host fails during a round, and one of its copies is rebuilt.  The
    mirror then gets a state from the new copy."""
    volume = world.random.choice(world.volumes())
    lost, keeper = world.random.sample(world.sites.hosts_of(volume), 2)
    burst(world)
    with running(world.random.choice(world.starters), SYNC), \
            host_off(world, lost):
        duetctl(keeper, "wait solo " + volume)
        world.move(volume, lost)
        world.retry(keeper, "switchover %s --to=peer" % volume)
        catch_up(world, "verify")


STEPS = (move_in_round, move_both_copies, rebuild) * 2
