# SPDX-License-Identifier: BSD-3-Clause
"""Steps: faults, power cuts, and changes of the source's volumes."""
import contextlib
import glob
import json
import subprocess
from typing import Iterator

from sites import MIB, PATIENCE, erase_disk, kill, wait_for
from world import INTERVAL, World

from host import Host

SIZE_MAX = 24 * MIB


def burst(world):
    """The next round takes longer than the time between two checkpoints."""
    world.guests[-1].burst = world.random.randint(20, 120)
    wait_for("the burst ends", lambda: not world.guests[-1].burst)
    world.wait(8 * world.random.random())


def kill_round(world):
    machine = world.random.choice(world.sites.all)
    kill(machine, world.random.choice(["duetctl", "ssh"]))


def kill_nodes(world):
    machine = world.random.choice(world.sites.all)
    kill(machine, "nbdkit")


def cut_line(world):
    world.sites.set_line(False)
    world.wait(world.random.choice([2, 5, 25]))
    world.sites.set_line(True)


def cut_mirror_power(world):
    world.sites.cut_power(world.sites.gamma)
    world.sites.gamma.power_on()


@contextlib.contextmanager
def host_off(world: World, lost: Host) -> Iterator[None]:
    """The guests of the host LOST continue on another one."""
    moved = [guest for guest in world.guests if guest.machine is lost]
    for guest in moved:
        guest.has_lost_host = True
    world.log("    power cut of " + lost.name)
    world.sites.cut_power(lost)
    for guest in moved:
        other = world.random.choice(world.sites.running_hosts())
        for name in guest.names:
            world.retry(other, "take --fence " + name)
        guest.machine = other
    yield
    lost.power_on()
    world.heal()
    for guest in moved:
        with guest.stopped():
            guest.has_lost_host = False


def cut_host_power(world):
    """The mirror continues with another host.  Sometimes, the host returns
    with a new disk."""
    lost = world.random.choice(world.sites.source)
    with host_off(world, lost):
        if world.random.random() < 0.5:
            # In a pair, only a client makes a node serve alone.
            for guest in world.guests:
                guest.write_each_disk()
            catch_up(world)
            if world.random.random() < 0.5:
                world.log("    new disk")
                erase_disk(lost)


def long_outage(world):
    """The next state is due after one interval.  Two intervals later, each
    machine reports each volume."""
    with world.calm():
        world.expect_silence()
        world.sites.set_line(False)
        for machine in world.sites.all:
            found = "".join(world.problems(machine, 3 * INTERVAL + 10))
            assert all(name in found for name in world.volumes()), \
                "%s reports only: %s" % (machine.name, found)
        world.sites.set_line(True)


def switch_over(world):
    world.retry(world.sites.alpha,
                "switchover " + world.random.choice(world.volumes()))


def resize(world):
    guest, index = world.choose_disk()
    name, disk = guest.names[index], guest.disks[index]
    if disk.size < SIZE_MAX:
        with guest.stopped():
            disk.size += MIB
            with guest.change():
                world.retry(world.host_for(name),
                            "resize %d %s" % (disk.size, name))


def roll_back(world):
    """Creates a snapshot of a disk, or rolls back to it and deletes it."""
    guest, index = world.choose_disk()
    name = guest.names[index]
    with guest.stopped():
        machine = world.host_for(name)
        if (guest, index) not in world.saved:
            world.saved[guest, index] = guest.disks[index].copy()
            machine.run("duetctl snapshot create saved " + name)
            return
        guest.disks[index] = world.saved.pop((guest, index))
        with guest.change():
            undo = machine.run("duetctl snapshot rollback saved " + name)
    for snapshot in "saved", undo.stdout.split()[-1]:
        machine.run("duetctl snapshot delete %s %s" % (snapshot, name))


def rename(world):
    guest = world.guests[-1]
    new = "renamed-%d" % len(guest.all_names)
    with guest.stopped():
        world.retry(world.sites.alpha,
                    "rename %s %s --peer-via=ssh" % (guest.names[0], new))
        guest.names[0] = new
        guest.all_names.append(new)


def change_direction(world):
    with world.calm():
        world.starters = world.sites.add_mirror(not world.pulls(),
                                                world.options())


def catch_up(world, command="sync"):
    """A round succeeds, and its state has the last write of each guest."""
    with world.calm():
        world.run_round(command)
        world.check_newest()


def verify(world):
    catch_up(world, "verify")


# --------------------------------------------- power cuts of whole sites

@contextlib.contextmanager
def running(machine, line):
    """Yields the process of a command that may lose its power."""
    process = subprocess.Popen(
        machine.inside("bash", "-c", line), stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    yield process
    process.wait(PATIENCE)


def cut_in_round(world):
    """The power fails when a random part of the changes has been sent."""
    world.is_calm = True
    world.guests[-1].burst = 24
    wait_for("the burst ends", lambda: not world.guests[-1].burst)
    with world.calm():
        goal = world.sites.sent_bytes() + world.random.uniform(0.2, 5) * MIB
        with running(world.random.choice(world.starters),
                     "duetctl mirror sync offsite") as process:
            wait_for("the round sends", lambda: process.poll() is not None
                     or world.sites.sent_bytes() > goal)
            world.reset(world.any_sites())
    world.is_calm = False


def cut_after_round(world):
    """The state that a round has reported survives."""
    with world.calm():
        world.run_round()
        world.reset(world.random.choice([[world.sites.gamma], world.sites.all]))
        world.check_newest()


def check_timers(world):
    for machine in world.starters:
        machine.run("systemctl is-system-running --wait; "
                    "systemctl is-active duet-mirror@offsite.timer")


def cut_after_command(world):
    """The result of a command survives, and the rounds continue."""
    step = world.random.choice([resize, roll_back, rename, change_direction])
    world.log("    " + step.__name__)
    with world.calm():
        step(world)
        world.reset(world.sites.all)
        check_timers(world)
        catch_up(world)


def cut_in(world, machine, line, machines):
    """Cuts the power of MACHINES soon after the command has written its task.
    Waits until MACHINE has finished the task.  Returns the exit status."""
    def has_task():
        return glob.glob(machine.folder + "/conf/offsite.*ing")

    with running(machine, line) as process:
        wait_for("the command begins",
                 lambda: has_task() or process.poll() is not None, pause=0.02)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(world.random.uniform(0, 2.5) ** 2)
        world.reset(machines)
    wait_for("the task ends", lambda: not has_task())
    return process.returncode


def cut_in_add(world):
    """After the boot, the rounds continue in the old or in the new direction.
    The administrator repeats only a command that has reported an error."""
    def connects(machine):
        with open(machine.path("/var/lib/duet-mirror/offsite/settings.json"),
                  encoding="utf-8") as file:
            return "hosts" in json.load(file)

    with world.calm():
        sites, machines = world.sites, world.any_sites()
        machine, line = sites.add_command(not world.pulls(), world.options())
        if cut_in(world, machine, line, machines) and machine not in machines:
            machine.run(line, timeout=PATIENCE)
        world.starters = list(filter(connects, sites.all))
        assert world.starters in ([sites.gamma], sites.source), \
            "these hosts connect: %s" % [one.name for one in world.starters]
        check_timers(world)
        catch_up(world)


STEPS = (kill_round, kill_nodes, cut_line, long_outage, cut_mirror_power,
         cut_host_power, switch_over, resize, roll_back, roll_back, rename,
         change_direction, catch_up, verify, cut_in_round, cut_after_round,
         cut_after_command, cut_in_add)
