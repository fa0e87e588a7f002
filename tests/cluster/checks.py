# SPDX-License-Identifier: BSD-3-Clause
"""The rules that hold when the faults of a round are repaired.

No round destroys the last copy of any content, or uses --force.  So all content
that nobody has overwritten or deleted must still be on a good disk.  duet must
also serve it, from two equal copies.  After some faults, duet may instead keep
a copy and report that."""
import json
import re
import struct
import time
from typing import List

from content import BLOCK, data_of
from machines import Machine
from rules import Broken
from scene import Scene
from volumes import Volume, difference, stamps_in

# "duetctl list" has these words for a copy that waits for the administrator.
KEPT = re.compile("superseded copy .*stays|diverged|discard one copy")
# The timer of each host runs at least twice in this time, unless it is late.
KEPT_SECONDS = 25
SCANS = 3       # a scan can miss a file that is being renamed


def check_nothing_destroyed(scene: Scene) -> None:
    """Searches the pools, and asks duet nothing.  No guest may run."""
    wanted = {name: blocks for volume in scene.volumes
              for name, blocks in volume.wanted().items()}
    missing = set().union(*wanted.values())
    for machine in scene.machines * SCANS:
        for data in machine.stored_blocks() if missing else []:
            if len(data) == BLOCK:
                stamp, number = struct.unpack_from("<QQ", data)
                if (stamp, number) in missing \
                        and data == data_of(number, stamp):
                    missing.remove((stamp, number))
    if missing:
        raise Broken("duet has destroyed flushed content: no disk has " +
                     ", ".join("%d blocks of %s" % (len(blocks & missing), name)
                               for name, blocks in wanted.items()
                               if blocks & missing))


def complaints(scene: Scene, machine: Machine) -> List[str]:
    """Returns the lines of "duetctl list" that a healthy cluster lacks.  It may
    warn of the disks that the test has damaged."""
    command = machine.start("duetctl list")
    succeeds = command.succeeds()
    lines = [line for line in command.output().splitlines()
             if line and not line.endswith(("PROBLEM", " -"))]
    return [line for line in lines or ["the list fails"] * (not succeeds)
            if "wrong bytes" not in line
            or not any(" on %s" % one in line for one in scene.damaged)]


def file_problem(scene: Scene) -> str:
    """All hosts must agree on two hosts, and only those may have files."""
    for machine in scene.machines:
        for volume in scene.volumes:
            found = machine.placement(volume.name)
            if len(found) != 2 \
                    or found != scene.machines[0].placement(volume.name):
                return "%s expects %s on %s" % (machine, volume, sorted(found))
        wanted = {one.name for one in scene.volumes
                  if machine.name in machine.placement(one.name)}
        if {one.split(".img")[0] for one in machine.files()} != wanted:
            return "%s has the files %s" % (machine, machine.files())
    return ""


def health_problem(scene: Scene) -> str:
    if problem := file_problem(scene):
        return problem
    for machine in scene.machines:
        if lines := complaints(scene, machine):
            return "%s lists: %s" % (machine, " | ".join(lines))
    return ""


def wait_until_healthy(scene: Scene) -> None:
    scene.wait_for(lambda: health_problem(scene), 2)
    for volume in scene.volumes:
        scene.machines[0].run("duetctl wait insync %s --snapshots --timeout=150"
                              % volume)


def kept_volumes(scene: Scene) -> List[Volume]:
    """Returns the volumes of which duet reports a kept copy, with a cause."""
    allowed = [one for one in scene.volumes
               if one.may_keep_snapshots or one.may_keep_blocks]
    lines = complaints(scene, scene.machines[0]) if allowed else []
    return [one for one in allowed
            if any(KEPT.search(line) and re.search(r"\b%s\b" % one, line)
                   for line in lines)
            and not any(scene.status(at, one).get("resync")
                        for at in scene.hosts_of(one, scene.machines[0]))]


def wait_for_decision(scene: Scene) -> List[Volume]:
    """Returns the volumes that wait for the administrator.  If there is none,
    the cluster is healthy."""
    kept: List[Volume] = []
    since = time.monotonic()

    def problem() -> str:
        nonlocal kept, since
        check_nothing_destroyed(scene)
        text = health_problem(scene)
        found = kept_volumes(scene) if text else []
        if found != kept:
            kept, since = found, time.monotonic()
        return "" if kept and time.monotonic() > since + KEPT_SECONDS else text

    scene.wait_for(problem, 3)
    return kept


def give_up(scene: Scene, volume: Volume) -> None:
    """The administrator deletes the volume with all its copies."""
    at = scene.any_host()
    scene.log("duet keeps a copy of %s: %s"
              % (volume, " | ".join(complaints(scene, at))))
    scene.count("kept copy")
    if not volume.may_keep_blocks:
        volume.check_content(at)
    scene.run(at, "duetctl delete %s --data --yes" % volume)
    scene.volumes.remove(volume)
    scene.create(volume.name)


def delete_other_snapshots(scene: Scene, volume: Volume, at: Machine) -> None:
    """A failed command may leave a snapshot.  A move must delete its own."""
    def names() -> List[str]:
        found = json.loads(at.run("duetctl snapshot list --json %s 2> /dev/null"
                                  % volume))
        return [one["name"] for one in found["snapshots"]
                if one["name"] not in volume.snapshots]

    others = names()
    if any(one.startswith("move.") for one in others):
        scene.wait_for(lambda: " ".join(
            "%s keeps the snapshot %s." % (volume, one)
            for one in names() if one.startswith("move.")), 3)
    for name in others:
        if not name.startswith("move."):
            scene.run(at, "duetctl snapshot delete %s %s" % (name, volume))


def check_copies(scene: Scene, volume: Volume, at: Machine) -> None:
    """A data file can be larger than its volume, and has zeros there."""
    for machine in scene.hosts_of(volume, at):
        with open(machine.data_file(volume.name), "rb") as file:
            found = stamps_in(file.read())
        zeros = [0] * (len(found) - len(volume.state))
        if text := difference(found, volume.state + zeros):
            raise Broken("the copy of %s on %s has %s"
                         % (volume, machine, text))


def check_no_crash(scene: Scene) -> None:
    """A failover hides a crash from the guests."""
    for machine in scene.machines:
        crash = re.search(
            r"duet(proxy)?[@-]\S*\.service: .*status=\d+/(SEGV|ABRT|BUS|FPE)",
            machine.host.journal("_PID=1"))
        if crash:
            raise Broken("crash on %s: %s" % (machine, crash.group()))


def check_all(scene: Scene) -> None:
    """All hosts must be up.  Stops the guests, and repairs bad sectors."""
    scene.stop_guests()
    while kept := wait_for_decision(scene):
        for volume in kept:
            give_up(scene, volume)
    for volume in scene.volumes:
        at = scene.any_host()
        if volume.diverged:
            raise Broken("both copies of %s were written, but duet reports no "
                         "problem" % volume)
        volume.check_content(at)
        volume.check_snapshots(at)
        delete_other_snapshots(scene, volume, at)
    for machine in scene.machines:
        machine.pool.tell_tool("work")
    for volume in scene.volumes:
        check_copies(scene, volume, scene.machines[0])
        volume.may_keep_snapshots = volume.may_keep_blocks = False
        volume.other_size = 0
    check_nothing_destroyed(scene)
