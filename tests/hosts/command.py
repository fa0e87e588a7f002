# SPDX-License-Identifier: BSD-3-Clause
"""Runs a command that changes the whole pair.  The command can be killed or
lose its power at a random moment, and is then repeated.  The power can also
fail just after its success."""
import os
import re
import signal
import subprocess
import time
from typing import List

import faults
from cluster import Member
from rules import PATIENCE, Broken, wait_for
from world import World

# The command prints such a line before each volume.
PROGRESS = re.compile(r"^\[\d+/\d+\] ", re.MULTILINE)


class Command:
    """A running command line, in a process group of its own."""

    def __init__(self, world: World, at: Member, line: str) -> None:
        world.log("%s# %s" % (at, line))
        self.world = world
        self.at = at
        self.path = "%s/../command.log" % at.machine.folder
        with open(self.path, "w") as log:
            self.process = subprocess.Popen(
                at.machine.inside("bash", "-c", line), stdout=log, stderr=log,
                stdin=subprocess.DEVNULL, start_new_session=True)

    def output(self) -> str:
        with open(self.path, errors="replace") as file:
            return file.read()

    def progress(self) -> int:
        return len(PROGRESS.findall(self.output()))

    def runs(self) -> bool:
        self.world.check()
        return self.process.poll() is None

    def wait_for_progress(self, goal: float) -> None:
        """Returns earlier if the command ends.  A repeated command may have to
        wait until duet-finish has changed all volumes."""
        limit = PATIENCE + 60 * len(self.world.guests)
        last, end = -1, 0.0
        while self.runs() and (now := self.progress()) < goal:
            if now != last:
                last, end = now, time.monotonic() + limit
            if time.monotonic() > end:
                raise Broken("the command hangs: " + self.output()[-700:])
            time.sleep(0.1)

    def finish(self) -> None:
        self.wait_for_progress(float("inf"))
        if self.process.returncode != 0:
            raise Broken("the command has failed: " + self.output()[-1500:])

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


def wait_for_moment(world: World, command: Command, steps: int) -> None:
    """COMMAND prints STEPS lines of progress.  The random moment may be before
    the first volume, or after the last one."""
    goal = 0 if world.chance(0.25) else world.random.randint(1, steps)
    # The preparation takes seconds, or much longer if it installs packages.
    delay = world.random.uniform(0, 1.5) if goal \
        else world.random.uniform(0, 5) ** 2
    if world.must_interrupt:
        goal = min(goal, steps - 1)
    command.wait_for_progress(goal)
    end = time.monotonic() + delay
    while command.runs() and time.monotonic() < end and \
            command.progress() == goal:
        time.sleep(0.03)


def kill(world: World, command: Command, steps: int) -> None:
    kills_service = world.chance(0.6)
    wait_for_moment(world, command, steps)
    if not command.runs():
        command.finish()
        world.log("    ended before it could be killed")
        return
    command.kill()
    world.kills += 1
    world.log("    killed in step %d of %d" % (command.progress(), steps))
    if kills_service:
        kill_service(world, command.at)
    else:
        # duet-finish must not leave a guest's volume without a node.
        world.wait_for_guests()


def kill_service(world: World, at: Member) -> None:
    """Without duet-finish, the repeated command has to do all that is left."""
    at.run("systemctl kill --signal=KILL duet-finish", check=False)
    world.log("    duet-finish is killed too")


def cut_power(world: World, members: List[Member]) -> None:
    """Returns when MEMBERS have booted again."""
    world.log("FAULT: power cut of " + " and ".join(map(str, members)))
    world.is_healthy = False
    # A node may be stopped or resyncing, and the witness may be half set up.
    # So the cluster waits for the hosts, and recovers no guest.
    for guest in world.guests:
        guest.current_on.clear()
    faults.switch_off(world, *members)
    for member in world.random.sample(members, len(members)):
        world.cluster.boot(member)


def cut_during(world: World, command: Command, steps: int) -> None:
    at = command.at
    members = world.random.choice([[at], [at.peer], [at, at.peer]])
    wait_for_moment(world, command, steps)
    world.log("    the power fails in step %d of %d"
              % (command.progress(), steps))
    cut_power(world, members)
    wait_for(lambda: "the command hangs: " + command.output()[-700:]
             if command.runs() else "", 0.2)
    world.cluster.expire_locks()


def run(world: World, at: Member, line: str, is_killed: bool,
        passes: int = 1, heals: bool = True) -> None:
    """The command LINE goes through all volumes PASSES times.  If HEALS, the
    pair must return to two copies after a power cut, without a command."""
    steps = passes * len(world.guests)
    if is_killed and world.chance(world.cut_chance):
        cut_during(world, Command(world, at, line), steps)
        if heals:
            wait_for(lambda: faults.task_problem(world), 1)
            faults.restart_guests(world)
    elif is_killed:
        kill(world, Command(world, at, line), steps)
    Command(world, at, line).finish()
    world.commands += 1
    if heals:
        maybe_cut_all(world)


def maybe_cut_all(world: World) -> None:
    """Call when a command has succeeded.  The caller checks its result."""
    if world.chance(world.cut_chance):
        machines = [one for one in world.cluster.third_machines if one.is_up]
        for one in machines:
            one.switch_off()
            one.boot()
        cut_power(world, world.cluster.members)
        faults.restart_guests(world)
