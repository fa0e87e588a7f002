# SPDX-License-Identifier: BSD-3-Clause
"""Power cuts in the middle of a step on one disk, or just after its success.
A step that has reported success must survive.  After the boot, any other step
must be completed or undone on both hosts, without a command."""
import contextlib
import dataclasses
import glob
import os
import threading
import time
from typing import Any, Callable, Dict, FrozenSet, List, Optional, Tuple

import faults
import steps
from cluster import STORE, Member
from content import Content
from rules import PATIENCE, Broken, Refused, wait_for
from workload import MIB
from world import Guest, Snapshot, World

MOMENTS = ["during", "after"]
HOSTS = ["here", "peer", "both"]


@dataclasses.dataclass(frozen=True)
class Volume:
    name: str
    mib: int
    checksum: str
    snapshots: FrozenSet[str] = frozenset()


@dataclasses.dataclass
class Step:
    guest: Guest
    call: Tuple[Any, ...]       # a function of PVE::Storage, and its arguments
    before: Optional[Volume]
    after: Optional[Volume]
    update_model: Callable[[], None] = lambda: None     # if it has taken effect


def checksum(member: Member, source: str) -> str:
    """Ignores zeros, so that a resize does not change the result."""
    return member.run("set -o pipefail; %s | tr -d '\\0' | cksum" % source)


def volume_on(member: Member, name: str) -> Volume:
    return Volume(name, member.status(name)["size_bytes"] // MIB,
                  checksum(member, "cat /var/lib/duet/%s.img" % name),
                  frozenset(one for one in member.snapshots(name)
                            if "." not in one or one == "template.base"))


def write_and_stop(world: World, guest: Guest) -> None:
    """Leaves new data on the disk, all of it flushed."""
    if not guest.workload:
        steps.start(world, guest)
    assert guest.workload
    workload, writes = guest.workload, guest.workload.writes
    workload.is_idle = False
    while workload.writes == writes:
        world.wait_for_guests(rounds=1)
    steps.stop(world, guest, may_kill=False)


def plain_guest(world: World) -> Guest:
    """Returns a guest that is off, and is neither a template nor its clone."""
    while not (guests := [one for one in world.guests
                          if not one.is_template and not one.base]):
        steps.create(world)
    guest = world.random.choice(guests)
    write_and_stop(world, guest)
    return guest


def change_of(guest: Guest, call: Tuple[Any, ...],
              update_model: Callable[[], None], **changes: Any) -> Step:
    before = volume_on(guest.owner, guest.volume())
    return Step(guest, call, before, dataclasses.replace(before, **changes),
                update_model)


# ----------------------------------------------------------------------- steps


def create(world: World) -> Step:
    at, vmid = world.random.choice(world.cluster.members), next(world.numbers)
    name = "vm-%d-disk-0" % vmid
    guest = steps.new_guest(world, at, vmid, STORE + ":" + name, steps.MIB_NEW)
    steps.write_config(world, guest)
    return Step(guest,
                ("vdisk_alloc", STORE, vmid, "raw", name, guest.mib * 1024),
                None, Volume(name, guest.mib, checksum(at, "true")))


def delete(world: World) -> Step:
    guest = plain_guest(world)
    return Step(guest, ("vdisk_free", guest.volid),
                volume_on(guest.owner, guest.volume()), None)


def rename(world: World) -> Step:
    def update_model() -> None:
        guest.volid = STORE + ":" + name

    guest = plain_guest(world)
    name = "vm-%s-disk-%d" % (guest, next(world.numbers))
    return change_of(guest, ("rename_volume", guest.volid, guest.vmid, name),
                     update_model, name=name)


def template(world: World) -> Step:
    def update_model() -> None:
        guest.volid, guest.is_template = STORE + ":" + name, True

    guest = plain_guest(world)
    while guest.snapshots:
        steps.delete_snapshot(world, guest)
    name = guest.volume().replace("vm-", "base-")
    return change_of(guest, ("vdisk_create_base", guest.volid), update_model,
                     name=name, snapshots=frozenset({"template.base"}))


def resize(world: World) -> Step:
    def update_model() -> None:
        guest.mib += 2

    guest = plain_guest(world)
    steps.activate(world, guest, guest.owner)
    return change_of(
        guest, ("volume_resize", guest.volid, (guest.mib + 2) * MIB, 0),
        update_model, mib=guest.mib + 2)


def snapshot(world: World) -> Step:
    def update_model() -> None:
        guest.snapshots[name] = Snapshot(dict(guest.content.readable),
                                         guest.mib, set())

    guest, name = plain_guest(world), "s%d" % next(world.numbers)
    while len(guest.snapshots) >= steps.SNAPSHOTS_MAX:
        steps.delete_snapshot(world, guest)
    return change_of(
        guest, ("volume_snapshot", guest.volid, name), update_model,
        snapshots=frozenset({name, *guest.snapshots}))


def guest_with_snapshot(world: World) -> Tuple[Guest, str]:
    guest = plain_guest(world)
    if not guest.snapshots:
        steps.snapshot(world, guest)
        write_and_stop(world, guest)
    return guest, world.random.choice(sorted(guest.snapshots))


def delete_snapshot(world: World) -> Step:
    def update_model() -> None:
        del guest.snapshots[name]

    guest, name = guest_with_snapshot(world)
    return change_of(
        guest, ("volume_snapshot_delete", guest.volid, name, 0), update_model,
        snapshots=frozenset(guest.snapshots) - {name})


def rollback(world: World) -> Step:
    def update_model() -> None:
        guest.content, guest.mib = Content(saved.content), saved.mib

    guest, name = guest_with_snapshot(world)
    at, saved = guest.owner, guest.snapshots[name]
    return change_of(
        guest, ("volume_snapshot_rollback", guest.volid, name), update_model,
        mib=saved.mib,
        checksum=checksum(at, at.snapshot_reader(guest.volume(), name)))


STEPS = {one.__name__: one for one in (create, delete, rename, template, resize,
                                       snapshot, delete_snapshot, rollback)}


# --------------------------------------------------------------------- the cut


class Call(threading.Thread):
    """Its host may lose its power at any time."""

    def __init__(self, step: Step) -> None:
        super().__init__(daemon=True)
        self.step = step
        self.has_succeeded = False
        self.error = ""
        self.start()

    def run(self) -> None:
        try:
            self.step.guest.owner.call(*self.step.call)
            self.has_succeeded = True
        except (Broken, Refused, OSError, ValueError) as error:
            self.error = str(error)

    def finish(self) -> None:
        self.join(PATIENCE)
        if self.is_alive():
            raise Broken("%s hangs" % self.step.call[0])


def files_of(world: World, guest: Guest) -> Dict[str, int]:
    """Returns the guest's files and links on both hosts, with their times."""
    found = {}
    for member in world.cluster.members:
        for folder in "conf", "disk", "upper/etc/systemd/system/*.wants":
            for path in glob.glob("%s/%s/*-%s-disk-*" % (member.machine.folder,
                                                         folder, guest)):
                with contextlib.suppress(FileNotFoundError):
                    found[path] = os.lstat(path).st_mtime_ns
    return found


def call_until(world: World, step: Step, changes: int) -> Call:
    """Returns when the step has changed its files so often, or has ended.
    Unlike a time, this reaches the same parts of a step on a busy machine."""
    files = files_of(world, step.guest)
    call = Call(step)
    while changes and call.is_alive():
        time.sleep(0.005)
        old, files = files, files_of(world, step.guest)
        changes -= files != old
    return call


def state_on(member: Member, step: Step) -> Optional[Volume]:
    """Raises AssertionError while the volume is not in sync."""
    names = {one.name for one in (step.before, step.after) if one}
    found = {name: one["state"] for name, one in member.volumes().items()
             if name in names}
    assert len(found) < 2 and set(found.values()) <= {"primary", "backup"}, \
        "%s has %s" % (member, found)
    return volume_on(member, found.popitem()[0]) if found else None


def wait_for_result(world: World, step: Step, has_succeeded: bool) -> bool:
    """Returns true if the step has taken effect."""
    allowed = [step.after] if has_succeeded else [step.after, step.before]
    found: List[Optional[Volume]] = []

    def problem() -> str:
        try:
            if text := faults.task_problem(world):
                return text
            found[:] = [state_on(one, step) for one in world.cluster.members]
            assert found[0] == found[1] and found[0] in allowed, \
                "the hosts have %s instead of one of %s" % (found, allowed)
        except (AssertionError, Refused) as error:
            return "%s was %s before the power cut, but %s" % (
                step.call[0], "done" if has_succeeded else "begun", error)
        return ""

    wait_for(problem, 1)
    return found[0] == step.after


def check_no_trace(world: World, guest: Guest, kept: Optional[Volume]) -> None:
    """Only temporary files may remain of a name that is not in use."""
    if traces := [path for path in files_of(world, guest)
                  if not path.endswith(".new")
                  and not (kept and kept.name + "." in path)]:
        raise Broken("files remain after the power cut: %s" % sorted(traces))


def cut_step(world: World, name: str, moment: str, hosts: str) -> None:
    """The pair must be healthy.  The host "here" is the one that calls."""
    step = STEPS[name](world)
    guest, at = step.guest, step.guest.owner
    members = {"here": [at], "peer": [at.peer], "both": [at, at.peer]}[hosts]
    if guest in world.guests:
        world.guests.remove(guest)      # until its state is known
    faults.begin(world, "power cut of %s %s %s of %s on %s" % (
        " and ".join(map(str, members)), moment, name, guest, at))
    for member in members:
        world.cluster.leave(member)
    if moment == "during":
        call = call_until(world, step, world.random.randint(
            1, world.random.choice([3, 12])))
    else:
        call = Call(step)
        call.finish()
    if call.error:
        raise Broken("refused without a cause: %s" % call.error)
    faults.switch_off(world, *members)
    call.finish()
    world.cluster.expire_locks()
    faults.boot_after_cut(world, members)

    is_done = wait_for_result(world, step, call.has_succeeded)
    world.log("    %s" % ("has survived" if call.has_succeeded else
                          "was completed" if is_done else "was undone"))
    if is_done:
        step.update_model()
    result = step.after if is_done else step.before
    check_no_trace(world, guest, result)
    if result:
        steps.write_config(world, guest)
        world.guests.append(guest)
    else:
        os.remove(world.cluster.config_of(at, guest.vmid))
    faults.wait_until_healed(world)
    if result and not guest.is_template:
        steps.start(world, guest)
        world.wait_for_guests()


deck: List[Tuple[str, str]] = []


def cut_in_step(world: World, _: Member) -> faults.Repairs:
    """A template is made by two commands.  The steps "rename" and "snapshot"
    are cut in their middle instead."""
    if not deck:
        deck.extend((name, moment) for name in STEPS for moment in MOMENTS
                    if (name, moment) != ("template", "during"))
        world.random.shuffle(deck)
    cut_step(world, *deck.pop(), world.random.choice(HOSTS + ["both"]))
    return []
