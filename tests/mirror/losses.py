# SPDX-License-Identifier: BSD-3-Clause
"""Steps: a host is lost during a return, or comes back after it was retired."""
import os
import subprocess

from sites import MIB, PATIENCE, ask, connect, duetctl, wait_for

import disks
from disasters import Sequence
from faults import running
from host import Host
from world import World

SIZE = 12 * MIB                 # the line needs five seconds for it
RETURN = "mirror return offsite --yes --to="
TIMER = "systemctl is-enabled duet-mirror@offsite.timer"


def says_unfinished(machine: Host) -> bool:
    said = " ".join(duetctl(machine, "health", check=False).stdout.split())
    return "is unfinished" in said and \
        "duetctl mirror return offsite --to=HOST" in said


def interrupted_return(world: World, role: str) -> None:
    """Each running host advises the return, which then works with any host."""
    scene, sites = Sequence(world), world.sites
    name = next(scene.new_names)
    with world.calm():
        world.create(name, SIZE)
        scene.home[name] = bytes(SIZE)
        scene.sync()
        duetctl(sites.gamma, "mirror promote offsite --volumes=" + name)
        scene.far[name] = world.random.randbytes(SIZE)
        handle = connect(sites.gamma, name)
        handle.pwrite(scene.far[name], 0)
        handle.flush()
        handle.shutdown()
        receiver = world.random.choice(sites.source)
        other = world.random.choice([one for one in sites.hosts_of(name)
                                     if one is not receiver])
        lost = {"receiver": receiver, "other": other,
                "mirror": sites.gamma}[role]
        with running(sites.gamma, "duetctl " + RETURN + receiver.name):
            wait_for("the return begins", lambda: ask(
                other, "status " + name)["snapshots"]["rollback"])
            world.wait(world.random.random())
            world.log("    power cut of " + lost.name)
            sites.cut_power(lost)
        if lost is sites.gamma:
            lost.power_on()
        survivor = world.random.choice(sites.running_hosts())
        if scene.names_at(sites.gamma):     # or else the command has succeeded
            for machine in sites.running_hosts() + [sites.gamma]:
                wait_for(machine.name + " advises the return",
                         lambda: says_unfinished(machine), pause=2)
            done = duetctl(sites.gamma, RETURN + survivor.name, check=False)
            if "duetctl take %s --fence" % name in done.stdout:
                duetctl(survivor, "take --fence " + name, check=False)
            if done.returncode != 0:
                world.log("    " + " ".join(done.stdout.split())[:300])
                duetctl(sites.gamma, RETURN + survivor.name)
        assert scene.content_at(survivor) == scene.far, "other content"
        if lost is not sites.gamma:
            lost.power_on()
        world.wait_insync()
        scene.wait_until_quiet()
        scene.check_old_content()
        scene.home, scene.far = scene.far, {}
        scene.sync()
        scene.remove_guest()
        world.expect_silence()


def return_loses_receiver(world: World) -> None:
    interrupted_return(world, "receiver")


def return_loses_other_host(world: World) -> None:
    interrupted_return(world, "other")


def return_loses_mirror(world: World) -> None:
    interrupted_return(world, "mirror")


def copy_disks(machine: Host, label: str, saves: bool) -> None:
    """Saves the disks of MACHINE under LABEL, or restores them.  It is off."""
    for disk in disks.disks_of(machine.folder):
        paths = [disk.image, "%s.%s" % (disk.path, label)]
        with disk.unmounted():
            subprocess.run(["cp", "--sparse=always",
                            *(paths if saves else paths[::-1])], check=True)


def replace(world: World, machine: Host) -> None:
    """A new machine gets the name and the address of MACHINE, which is off."""
    sites = world.sites
    other = world.random.choice(sites.running_hosts())
    for name in world.volumes():
        world.retry(other, "take --fence " + name)
    machine.replace_disks()
    machine.prepare("trust")
    machine.prepare("install", *sites.lines)
    os.remove(machine.folder + "/conf/pair.conf")
    if sites.is_cluster:
        duetctl(other, "host remove --yes " + machine.name)
    machine.power_on()
    duetctl(other, "host add --yes " + machine.name if sites.is_cluster
            else "apply --yes")
    world.wait_insync("--snapshots")
    # On the new machine, the command would also replace the mirror's key.
    adder, line = sites.add_command(world.pulls(), "")
    (adder if world.pulls() else other).run(line, timeout=PATIENCE)


def retired_host(world: World) -> None:
    """Only the retired host runs, and it does not know the newest volume.  It
    changes nothing at the mirror, and stops its timer."""
    scene, sites = Sequence(world), world.sites
    old = world.random.choice(sites.source)
    with world.calm():
        duetctl(sites.alpha, "apply --yes")     # the hosts get their ids
        world.log("    " + old.name)
        sites.cut_power(old)
        copy_disks(old, "retired", saves=True)
        replace(world, old)
        scene.create(sites.alpha, scene.home, next(scene.new_names))
        scene.sync()
        sites.cut_power(*sites.source)
        copy_disks(old, "new", saves=True)
        copy_disks(old, "retired", saves=False)
        # This waits for a round that has lost its source.
        duetctl(sites.gamma, "mirror hold offsite --undo --volumes="
                + ",".join(scene.home))
        before = ask(sites.gamma, "mirror states offsite")
        old.power_on()
        old.run(TIMER)
        done = duetctl(sites.gamma if world.pulls() else old,
                       "mirror sync offsite", check=False)
        assert done.returncode != 0, done.stdout
        assert old.run(TIMER, check=False, timeout=PATIENCE).returncode != 0, \
            "the timer of the retired host still runs: " + done.stdout
        assert ask(sites.gamma, "mirror states offsite") == before
        said = duetctl(sites.gamma, "mirror promote offsite --dry-run").stdout
        assert all(name + ": would get" in said for name in scene.home), said
        sites.cut_power(old)
        copy_disks(old, "new", saves=False)
        for machine in sites.source:
            machine.power_on()
        world.wait_insync()
        scene.wait_until_quiet()
        scene.remove_guest()
        world.expect_silence()


STEPS = (return_loses_receiver, return_loses_other_host, return_loses_mirror,
         retired_host)
