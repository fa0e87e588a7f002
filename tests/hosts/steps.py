# SPDX-License-Identifier: BSD-3-Clause
"""What users do with guests.  Each step calls PVE::Storage in the same order
as qemu-server does."""
import contextlib
import json
import os
from typing import Any, Callable, Dict, List, Optional, Tuple

import host
from cluster import STORE, Member, replace_file
from content import Content
from rules import Broken, Refused, wait_for
from vm import VM
from workload import MIB, Workload
from world import MISSING, NO_SNAPSHOT, RESYNC, Guest, Snapshot, World

GUESTS_MIN, GUESTS_MAX = 3, 6
SNAPSHOTS_MAX = 3
MIB_NEW, MIB_MAX = 4, 12


# -------------------------------------------------------------- parts of steps


def write_config(world: World, guest: Guest) -> None:
    replace_file(world.cluster.config_of(guest.owner, guest.vmid),
                 "scsi0: %s\n" % guest.volid)


def move_config(world: World, guest: Guest) -> None:
    source, guest.owner = guest.owner, guest.owner.peer
    guest.is_holder = False
    os.rename(world.cluster.config_of(source, guest.vmid),
              world.cluster.config_of(guest.owner, guest.vmid))


def new_guest(world: World, at: Member, vmid: int, volid: str,
              mib: int) -> Guest:
    return Guest(vmid, at, volid, mib, Content(),
                 world.current_for_new_data(at), world.chance(0.3),
                 missing_on=None if at.peer.is_up else at.peer)


def allocate(world: World, at: Member, function: str, *arguments: Any) -> str:
    """Creates a disk.  The plugin gives up after 25 seconds, which a busy
    machine can exceed.  So there is a second attempt, unless a fault explains
    the delay."""
    try:
        return str(at.call(function, *arguments))
    except Refused as error:
        if "time limit is over" not in str(error) or world.causes(at, None):
            raise
        world.log("    repeated: %s" % error)
    return str(at.call(function, *arguments))


def activate(world: World, guest: Guest, at: Member,
             snapshot: Optional[str] = None) -> None:
    world.use(guest, at)
    # Only the destination of a live migration activates a foreign guest's disk.
    environment = {} if at is guest.owner else {"PVE_MIGRATED_FROM":
                                                guest.owner.name}
    at.call("activate_volumes", [guest.volid], snapshot, **environment)


def image_of(guest: Guest, at: Member,
             snapshot: Optional[str] = None) -> Dict[str, Any]:
    """Returns the disk's format and location, for QEMU."""
    driver = "qcow2" if guest.base else "raw"
    if not guest.uses_drive or snapshot:
        options = {"snapshot-name": snapshot} if snapshot else {}
        try:
            return {"driver": driver, "file": at.call(
                "qemu_blockdev_options", guest.volid, "10.1", options)}
        except Refused as error:
            if "no function" not in str(error):     # Proxmox VE 8
                raise
    return {"driver": driver, "file": at.call("path", guest.volid, snapshot)}


def start_qemu(world: World, guest: Guest, at: Member,
               incoming: str = "") -> VM:
    activate(world, guest, at)
    try:
        vm = VM(at.machine, guest.vmid, image_of(guest, at), incoming)
    except AssertionError as error:
        # The plugin activates a failed copy, so that a guest can use the
        # peer's.  Without a link, QEMU gives up, and the guest does not move.
        if (incoming and world.were_full and world.cluster.is_link_cut
                and "cancelled by timeout" in str(error)):
            raise Refused("QEMU has no copy with room, and no link") from None
        raise
    check_size(guest, vm)
    return vm


def check_size(guest: Guest, vm: VM) -> None:
    if vm.size() != guest.mib * MIB:
        raise Broken("the disk of guest %s has %d bytes instead of %d MiB"
                     % (guest, vm.size(), guest.mib))


def stop_qemu(at: Member, guest: Guest, signal: str = "TERM") -> None:
    at.run("""cd /run/qemu-server; pid=$(cat {0}.pid); kill -{1} $pid
        tail -s 0.05 --pid=$pid -f /dev/null; rm -f {0}.*""".format(
            guest, signal))


def begin_workload(world: World, guest: Guest, vm: VM) -> None:
    guest.workload = Workload(
        vm, guest.content, world.random.getrandbits(32), world.chance(0.3),
        lambda: world.may_be_full(guest), guest.written_mib)


def end_workload(guest: Guest) -> None:
    """Call when QEMU has exited."""
    assert guest.workload
    guest.workload.finish()
    guest.workload = None
    guest.content.crash()


def resync_cause(world: World) -> str:
    """Some steps are refused until a host that has returned is in sync."""
    is_resync = not world.is_healthy and world.cluster.is_connected()
    return RESYNC if is_resync else ""


# ----------------------------------------------------------------------- steps


def create(world: World, _: Optional[Guest] = None) -> None:
    at, vmid = world.random.choice(world.cluster.up()), next(world.numbers)
    with world.attempt("create %d" % vmid, at):
        volid = allocate(world, at, "vdisk_alloc", STORE, vmid, "raw", None,
                         MIB_NEW * 1024)
        guest = new_guest(world, at, vmid, volid, MIB_NEW)
        write_config(world, guest)
        world.guests.append(guest)
        if world.cluster.is_connected() and world.chance(0.5):
            move(world, guest)
        start(world, guest)


def start(world: World, guest: Guest) -> None:
    with world.attempt("start %s" % guest, guest.owner, guest):
        begin_workload(world, guest, start_qemu(world, guest, guest.owner))
        guest.is_holder = True


def stop(world: World, guest: Guest, may_kill: bool = True) -> None:
    """QEMU is killed if a request may hang, and sometimes without a need."""
    at, workload = guest.owner, guest.workload
    assert workload
    is_kill = (may_kill and world.chance(0.3)) or not world.must_work(guest, at)
    with world.attempt("%s %s" % ("kill" if is_kill else "stop", guest), at,
                       guest):
        if not is_kill:
            with workload.paused():
                workload.stopping.set()
                workload.flush()
        workload.stopping.set()
        stop_qemu(at, guest, "KILL" if is_kill else "TERM")
        end_workload(guest)
        at.call("deactivate_volumes", [guest.volid])


def move(world: World, guest: Guest) -> None:
    """The migration of a guest that is off."""
    at = guest.owner
    with world.attempt("move %s to %s" % (guest, at.peer), at, guest):
        move_config(world, guest)
        at.call("deactivate_volumes", [guest.volid])


def migrate(world: World, guest: Guest) -> None:
    """Both hosts have the disk open.  The source deactivates it only after the
    guest has resumed on the destination."""
    source, target, workload = guest.owner, guest.owner.peer, guest.workload
    assert workload
    uri = "tcp:%s:%d" % (target.address(), host.MIGRATION_PORT)
    with world.attempt("migrate %s from %s" % (guest, source), target, guest):
        try:
            current_on = set(guest.current_on)
            vm = start_qemu(world, guest, target, uri)
        except Refused:
            guest.current_on = current_on
            target.call("deactivate_volumes", [guest.volid])
            raise
        with workload.paused():
            workload.stopping.set()
            workload.flush()
            workload.disconnect()
        workload.finish()
        workload.vm.qmp("migrate", uri=uri)
        for one in workload.vm, vm:
            wait_for(lambda: migration_problem(one))
        move_config(world, guest)
        begin_workload(world, guest, vm)
        stop_qemu(source, guest)
        source.call("deactivate_volumes", [guest.volid])


def migration_problem(vm: VM) -> str:
    status = vm.qmp("query-migrate").get("status")
    return "" if status == "completed" else "the migration is %s" % status


def resize(world: World, guest: Guest) -> None:
    at, workload = guest.owner, guest.workload
    with world.attempt("resize %s" % guest, at, guest, resync_cause(world)):
        activate(world, guest, at)
        size = int(at.call("volume_size_info", guest.volid, 5)) + 2 * MIB
        if not workload:
            at.call("volume_resize", guest.volid, size, 0)
            guest.mib = size // MIB
            return
        with workload.paused():
            workload.disconnect()
            try:
                at.call("volume_resize", guest.volid, size, 1)
                guest.mib = size // MIB
                workload.vm.qmp("block_resize", size=size,
                                **{"node-name": workload.vm.node})
            finally:
                workload.connect()
        check_size(guest, workload.vm)


def snapshot(world: World, guest: Guest) -> None:
    """The guest agent flushes and freezes a running guest."""
    at, name = guest.owner, "s%d" % next(world.numbers)
    with world.attempt("snapshot %s as %s" % (guest, name), at, guest), \
            contextlib.ExitStack() as frozen:
        if guest.workload:
            frozen.enter_context(guest.workload.paused())
            guest.workload.flush()
        world.use(guest, at)
        at.call("volume_snapshot", guest.volid, name)
        guest.snapshots[name] = Snapshot(
            dict(guest.content.readable), guest.mib,
            world.current_for_new_data(at) | guest.current_on)


def snapshot_cause(world: World, at: Member, saved: Snapshot) -> str:
    """A host that has missed a snapshot needs the other host, until the
    snapshot is replicated.  A snapshot is never lost."""
    is_reachable = world.cluster.is_connected() or at in saved.stored_on
    return "" if is_reachable else NO_SNAPSHOT


def delete_snapshot(world: World, guest: Guest) -> None:
    """A deletion needs neither room nor the replication link."""
    at, name = guest.owner, world.random.choice(sorted(guest.snapshots))
    causes = [MISSING] if at is guest.missing_on else []
    if not at.peer.is_up:
        causes.append(snapshot_cause(world, at, guest.snapshots[name]))
    with world.attempt("delete snapshot %s of %s" % (name, guest), at, guest,
                       *causes, only=True):
        at.call("volume_snapshot_delete", guest.volid, name,
                int(bool(guest.workload)))
        del guest.snapshots[name]
        if not at.peer.is_up and at not in guest.current_on:
            guest.unsafely_deleted.add(name)


def rollback(world: World, guest: Guest) -> None:
    at, name = guest.owner, world.random.choice(sorted(guest.snapshots))
    saved = guest.snapshots[name]
    if guest.workload:
        stop(world, guest)
    with world.attempt("roll %s back to %s" % (guest, name), at, guest,
                       resync_cause(world), snapshot_cause(world, at, saved)):
        world.use(guest, at)
        at.call("volume_rollback_is_possible", guest.volid, name)
        at.call("volume_snapshot_rollback", guest.volid, name)
        guest.content = Content(saved.content)
        guest.mib = saved.mib
    start(world, guest)


def template(world: World, guest: Guest) -> None:
    with world.attempt("template %s" % guest, guest.owner, guest):
        guest.volid = guest.owner.call("vdisk_create_base", guest.volid)
        guest.is_template = True
        write_config(world, guest)


def linked_clone(world: World, base: Guest) -> None:
    at, vmid = base.owner, next(world.numbers)
    with world.attempt("linked clone %d of %s" % (vmid, base), at, base):
        activate(world, base, at)
        volid = allocate(world, at, "vdisk_clone", base.volid, vmid)
        guest = new_guest(world, at, vmid, volid, base.mib)
        guest.base = base
        finish_clone(world, base, guest, None)


def full_clone(world: World, source: Guest) -> None:
    """Copies a guest that is off, or a snapshot of a running one."""
    at, vmid = source.owner, next(world.numbers)
    name, mib, cause = None, source.mib, ""
    if source.workload:
        name = world.random.choice(sorted(source.snapshots))
        mib = source.snapshots[name].mib
        cause = snapshot_cause(world, at, source.snapshots[name])
    with world.attempt("full clone %d of %s%s" % (
            vmid, source, " at " + name if name else ""), at, source, cause):
        activate(world, source, at, name)
        size = int(at.call("volume_size_info", source.volid, 10))
        volid = allocate(world, at, "vdisk_alloc", STORE, vmid, "raw", None,
                         size // 1024)
        guest = new_guest(world, at, vmid, volid, max(mib, size // MIB))
        write_config(world, guest)
        world.leftovers.append(guest)
        activate(world, guest, at)
        copy_image(source, name, guest)
        world.leftovers.remove(guest)
        finish_clone(world, source, guest, name)


def copy_image(source: Guest, name: Optional[str], target: Guest) -> None:
    at = target.owner
    image = image_of(source, at, name)
    location = image["file"] if isinstance(image["file"], str) \
        else "json:" + json.dumps({"file": image["file"]})
    output = at.run("qemu-img convert -n --target-is-zero -f %s -O raw '%s' "
                    "'%s' || echo failed" % (image["driver"], location,
                                             at.call("path", target.volid)))
    if output.endswith("failed\n"):
        raise Refused(" ".join(output.split()))


def finish_clone(world: World, source: Guest, guest: Guest,
                 name: Optional[str]) -> None:
    at = guest.owner
    guest.content = Content(source.snapshots[name].content if name
                            else source.content.readable)
    write_config(world, guest)
    world.guests.append(guest)
    if world.cluster.is_connected() and world.chance(0.5):     # --target
        if not source.workload:
            at.call("deactivate_volumes", [source.volid], name)
        move(world, guest)
    start(world, guest)


def delete(world: World, guest: Guest) -> None:
    """`qm destroy` on the guest's host, or `pvesm free` on the other one."""
    if guest.workload:
        stop(world, guest)
    at = guest.owner
    if world.is_healthy and world.chance(0.5):
        at = at.peer
    # If the guest used the other host's copy when the link was cut, that node
    # counts it as a client until TCP gives up.
    is_cut_off = world.cluster.is_link_cut and at not in guest.current_on
    with world.attempt("delete %s" % guest, at, guest,
                       "client connection to the node" if is_cut_off else ""):
        at.call("vdisk_free", guest.volid)
        os.remove(world.cluster.config_of(guest.owner, guest.vmid))
        world.guests.remove(guest)


def delete_running(world: World, guest: Guest) -> None:
    at = world.random.choice(world.cluster.up())
    with world.attempt("delete the running %s" % guest, at, guest,
                       "in use|client|runs|running"):
        at.call("vdisk_free", guest.volid)
        raise Broken("the disk of the running guest %s was deleted" % guest)


# ---------------------------------------------------------------- their choice

Step = Callable[[World, Guest], None]
Condition = Callable[[World, Guest], bool]


def is_off(_: World, guest: Guest) -> bool:
    return not guest.workload and not guest.is_template


def runs(_: World, guest: Guest) -> bool:
    return bool(guest.workload)


def can_pause(world: World, guest: Guest) -> bool:
    """False for a guest that may wait for its disk."""
    return not guest.is_template and (
        not guest.workload or world.must_work(guest, guest.owner))


def has_room(world: World) -> bool:
    return len(world.guests) < GUESTS_MAX


def can_become_template(world: World, guest: Guest) -> bool:
    return (world.is_healthy and is_off(world, guest) and not guest.base
            and not guest.snapshots
            and not any(one.is_template for one in world.guests))


def can_be_copied(world: World, guest: Guest) -> bool:
    return has_room(world) and (not guest.workload or bool(guest.snapshots))


def can_be_deleted(world: World, guest: Guest) -> bool:
    return (len(world.guests) > GUESTS_MIN
            and not any(one.base is guest for one in world.guests))


# Each step, how often it is in a deck, and the guests to which it applies.
STEPS: List[Tuple[Step, int, Condition]] = [
    (create, 1, lambda w, _: has_room(w)),
    (start, 4, is_off),
    (stop, 2, runs),
    (move, 2, lambda w, g: not g.workload and g.owner.peer.is_up),
    (migrate, 3,
     lambda w, g: runs(w, g) and can_pause(w, g) and g.owner.peer.is_up),
    (resize, 2, lambda w, g: can_pause(w, g) and g.mib < MIB_MAX),
    (snapshot, 2,
     lambda w, g: can_pause(w, g) and len(g.snapshots) < SNAPSHOTS_MAX),
    (delete_snapshot, 1, lambda w, g: bool(g.snapshots)),
    (rollback, 2, lambda w, g: bool(g.snapshots)),
    (template, 1, can_become_template),
    (linked_clone, 2, lambda w, g: g.is_template and has_room(w)),
    (full_clone, 1, can_be_copied),
    (delete, 2, can_be_deleted),
    (delete_running, 1, runs),
]
# These steps may have to choose a primary, which needs the witness.
NEED_WITNESS = {create, linked_clone, full_clone, template, resize, rollback}
deck: List[Tuple[Step, Condition]] = []


def random_steps(world: World, count: int) -> None:
    """Draws steps from a shuffled deck, so that short runs have most kinds."""
    while count and world.cluster.up():
        if not deck:
            deck.extend((step, condition) for step, times, condition in STEPS
                        for _ in range(times)
                        if step.__name__ not in world.omitted)
            world.random.shuffle(deck)
        step, condition = deck.pop()
        witness = world.cluster.witness
        if witness and not witness.is_up and step in NEED_WITNESS:
            continue
        guests = [one for one in world.guests
                  if one.owner.is_up and condition(world, one)]
        if guests:
            step(world, world.random.choice(guests))
        elif not any(one.owner.is_up for one in world.guests):
            create(world)
        else:
            continue
        world.wait_for_guests()
        count -= 1
