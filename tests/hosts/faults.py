# SPDX-License-Identifier: BSD-3-Clause
"""Faults, the reaction of the cluster, and their repair.  Each fault returns
the functions that repair it."""
import contextlib
import filecmp
import glob
import os
import time
from functools import partial
from typing import Callable, List, Set

import settings
import steps
from cluster import Member
from rules import Broken, wait_for
from world import Guest, World

Repairs = List[Callable[[], None]]


def begin(world: World, text: str) -> None:
    """duet does not promise to know of an outdated copy until pvestatd has
    reported it, so each fault follows a poll."""
    world.check()
    for member in world.cluster.up():
        member.poll()
    world.is_healthy = False
    world.log("FAULT: " + text)


def distrust(world: World, member: Member) -> None:
    for guest in world.guests:
        guest.current_on.discard(member)


def wake_guests(world: World) -> None:
    """Guests that have only read so far begin to write."""
    for guest in world.guests:
        if guest.workload:
            guest.workload.is_idle = False


def wait_for_takeover(world: World, member: Member) -> None:
    """With a witness, a host without its peer must serve each current copy
    without a command.  The peer's copy is then outdated."""
    def problem() -> str:
        world.check()
        found = member.volumes()
        return " ".join(
            "%s does not take over the disk of guest %s." % (member, one)
            for one in world.guests if member in one.current_on
            and found[one.volume()]["state"] != "solo")

    distrust(world, member.peer)
    wait_for(problem, 0.5)


def wait_until_noticed(world: World) -> None:
    """A real cluster needs minutes for fencing.  The test waits only until the
    nodes have lost their peers, and the guests had time to continue."""
    for member in world.cluster.up():
        wait_for(lambda: " ".join(
            "%s on %s does not notice the loss of its peer." % (name, member)
            for name, one in member.volumes().items()
            if one["state"] in ("primary", "backup")), 1)
        if world.cluster.witness and not member.peer.is_up:
            wait_for_takeover(world, member)
    wake_guests(world)
    world.wait_for_guests()
    if not all(world.must_work(one, one.owner) for one in world.running()):
        time.sleep(2 * world.cluster.dead_seconds)


# ---------------------------------------------------------- a host goes down


def end_guests(world: World, member: Member) -> None:
    for guest in world.running(member):
        steps.end_workload(guest)
        guest.was_running = True


def switch_off(world: World, *members: Member) -> None:
    for member in members:
        world.cluster.leave(member)
        for guest in world.running(member):
            assert guest.workload
            guest.workload.stopping.set()
    world.cluster.switch_off(*members)
    world.power_cuts += 1
    for member in members:
        end_guests(world, member)


def recover(world: World, member: Member, chance: float = 0.7) -> None:
    """High availability, or the administrator, moves most guests of MEMBER to
    the other host."""
    if not member.peer.is_up:
        return
    for guest in list(world.guests):
        if guest.owner is member and world.chance(chance):
            world.log("%s: recover %s" % (member.peer, guest))
            steps.move_config(world, guest)
            guest.content.lose_isolated_writes()
            guest.recovered_from = member
            if guest.was_running:
                guest.was_running = False
                steps.start(world, guest)
    world.wait_for_guests()


def after_loss(world: World, member: Member) -> Repairs:
    if member.peer.is_up:
        distrust(world, member)
    wait_until_noticed(world)
    recover(world, member)
    return [partial(boot, world, member)]


def boot(world: World, member: Member) -> None:
    """Guests start at boot, and some recovered guests return at once."""
    world.log("REPAIR: boot %s" % member)
    world.cluster.boot(member)
    if world.cluster.witness and not member.peer.is_up:
        wait_for_takeover(world, member)
    for guest in list(world.guests):
        if guest.content.replicated is not None and guest.owner is member:
            # The guest was not recovered, so its last writes count.
            guest.content.replicated = None
            guest.current_on.clear()
        if guest.owner is member and guest.was_running:
            guest.was_running = False
            steps.start(world, guest)
    world.wait_for_guests()
    if not member.peer.is_up:
        recover(world, member.peer)
    for guest in world.running(member.peer):
        if guest.recovered_from is member and world.chance(0.5):
            if world.chance(0.5) and steps.can_pause(world, guest):
                steps.migrate(world, guest)
            else:
                steps.stop(world, guest)
                steps.move(world, guest)
                steps.start(world, guest)
    world.wait_for_guests()


def stop_host(world: World, member: Member) -> None:
    world.cluster.leave(member)
    world.cluster.shut_down(member)
    end_guests(world, member)


def shutdown(world: World, member: Member) -> Repairs:
    begin(world, "shut %s down" % member)
    stop_host(world, member)
    return after_loss(world, member)


def reboot(world: World, member: Member) -> Repairs:
    begin(world, "reboot %s" % member)
    stop_host(world, member)
    if member.peer.is_up:
        distrust(world, member)
    wake_guests(world)
    boot(world, member)
    return []


def power_cut(world: World, member: Member) -> Repairs:
    begin(world, "%s loses its power" % member)
    switch_off(world, member)
    return after_loss(world, member)


def power_cut_of_all(world: World, _: Member) -> Repairs:
    begin(world, "all hosts lose their power")
    members = world.cluster.up()
    switch_off(world, *members)
    return [partial(boot, world, one) for one in members]


def boot_after_cut(world: World, members: List[Member]) -> None:
    """MEMBERS have just lost their power."""
    if len(members) == 1:
        after_loss(world, members[0])
    for member in world.random.sample(members, len(members)):
        boot(world, member)


def restart_guests(world: World) -> None:
    """Both hosts have booted.  The guests start when the pair is in sync."""
    wait_until_healed(world)
    for guest in world.guests:
        if guest.was_running:
            guest.was_running = False
            steps.start(world, guest)
    world.wait_for_guests()


def task_problem(world: World) -> str:
    """After a boot, duet-finish must end all interrupted commands."""
    world.check()
    tasks = [path for one in world.cluster.members
             for path in glob.glob(one.machine.folder + "/conf/*.*ing")]
    return "commands are not finished: %s" % tasks if tasks else ""


def isolate_with_witness(world: World, member: Member) -> None:
    """Each guest of MEMBER sends a write after the host has lost its network.
    If the other host may take over, that write must not be acknowledged."""
    workloads = [one.workload for one in world.running(member)
                 if one.workload and world.is_healthy]
    begin(world, "%s loses its network, with a witness" % member)
    world.cluster.leave(member)
    with contextlib.ExitStack() as paused:
        for one in workloads:
            paused.enter_context(one.paused())
            one.writes_first = True
        world.cluster.disconnect(member)
        writes = [one.writes for one in workloads]
    world.cluster.publish_members()
    wait_for(lambda: "a guest does not write"
             if any(one.writes_first for one in workloads) else "")
    if member.peer.is_up:
        distrust(world, member)
        wait_until_noticed(world)
    for guest in world.running(member) if workloads else []:
        wait_for(partial(stop_problem, guest), 0.5)
    if writes != [one.writes for one in workloads]:
        raise Broken("%s has acknowledged a write without a network" % member)


def stop_problem(guest: Guest) -> str:
    """The node must give up, so that it cannot acknowledge the write later."""
    status = guest.owner.status(guest.volume())
    is_stopped = "neither the peer nor etcd" in status["reason"]
    return "" if is_stopped and not status["serving"] else \
        "the isolated node of guest %s reports: %s" % (guest, status["reason"])


def isolation(world: World, member: Member) -> Repairs:
    """The host loses its network.  Without a witness, its guests continue until
    it is fenced."""
    if world.cluster.witness:
        isolate_with_witness(world, member)
        world.log("%s is fenced" % member)
        switch_off(world, member)
        return after_loss(world, member)
    begin(world, "%s is isolated, and then fenced" % member)
    with contextlib.ExitStack() as paused:
        for guest in world.running(member):
            if guest.workload and world.cluster.is_connected():
                if steps.can_pause(world, guest):
                    paused.enter_context(guest.workload.paused())
                guest.content.isolate()
    world.cluster.leave(member)
    member.lose_quorum()
    world.cluster.disconnect(member)
    world.cluster.publish_members()
    # For a moment, each guest depends on the copy of its own host.
    before = {one: set(one.current_on) for one in world.guests}
    separate(world)
    wait_until_noticed(world)
    switch_off(world, member)
    for guest, current_on in before.items():
        if guest.owner is member:
            guest.current_on = current_on
    return after_loss(world, member)


# -------------------------------------------------------- the link, the disks


def separate(world: World) -> None:
    """With a witness, either node of an unused volume may continue alone."""
    is_race = world.cluster.witness and len(world.cluster.up()) == 2
    for guest in world.guests if is_race else world.running():
        holds = guest.workload and guest.is_holder
        guest.current_on &= {guest.owner} if holds else set()


def cut_link(world: World, _: Member) -> Repairs:
    def repair() -> None:
        world.log("REPAIR: the link is back")
        world.cluster.set_link(is_cut=False)

    if world.cluster.is_link_cut:
        return []
    begin(world, "the replication link is cut")
    world.cluster.set_link(is_cut=True)
    separate(world)
    wait_until_noticed(world)
    return [repair]


def pull_cable(world: World, _: Member) -> Repairs:
    """The second path takes over, so all steps must work as before."""
    def repair() -> None:
        world.log("REPAIR: the cable is back")
        world.cluster.pull_cable(is_out=False)

    if world.cluster.is_cable_out:
        return []
    world.log("FAULT: the cable of the first path is pulled")
    world.cluster.pull_cable(is_out=True)
    wake_guests(world)
    world.wait_for_guests()
    return [repair]


def fill(world: World, members: List[Member]) -> Repairs:
    def repair(member: Member) -> None:
        world.log("REPAIR: %s has room again" % member)
        member.make_room()

    members = [one for one in members if not one.is_full]
    if not members:
        return []
    begin(world, "the disk is full on " + " and ".join(map(str, members)))
    for member in members:
        distrust(world, member)
        world.were_full.add(member)
        member.fill_disk()
    wake_guests(world)
    world.wait_for_guests(rounds=10)
    if not all(world.must_work(one, one.owner) for one in world.running()):
        time.sleep(2 * world.cluster.dead_seconds)
    return [partial(repair, one) for one in members]


def full_disk(world: World, member: Member) -> Repairs:
    return fill(world, [member])


def full_disks(world: World, _: Member) -> Repairs:
    return fill(world, world.cluster.up())


FAULTS = [shutdown, reboot, power_cut, power_cut_of_all, isolation, cut_link,
          pull_cable, full_disk, full_disks]


def hung_disk(world: World, member: Member) -> Repairs:
    """The guests of both hosts continue on the other host's copies.  One
    command repairs the nodes that were primary.  The pair must be healthy."""
    begin(world, "the disk of %s hangs" % member)
    distrust(world, member)
    with member.hanging_disk():
        wake_guests(world)
        world.wait_for_guests(rounds=10)
        for one in world.cluster.members:
            one.poll()
    world.log("REPAIR: the disk of %s works again" % member)
    wait_for(lambda: " ".join(
        "%s on %s stays %s." % (name, member, one["state"])
        for name, one in member.volumes().items()
        if one["state"] not in ("primary", "backup", "failed")), 1)
    member.run("duetctl restart")
    wait_until_healed(world)
    return []


def full_pools(world: World, _: Member) -> Repairs:
    """The thin pools below both data disks get full.  They are enlarged, and
    the hosts are reset.  The pair must be healthy."""
    members = world.cluster.members
    steps.create(world)         # its guest needs new blocks
    world.wait_for_guests()
    begin(world, "the thin pools of both hosts are full")
    workloads = [one.workload for one in world.guests if one.workload]
    for workload in workloads:
        workload.may_fail = True
    for member in members:
        world.cluster.leave(member)
        member.data_disk.fill_pool()
    wake_guests(world)
    wait_for(lambda: "" if not all(one.thread.is_alive() for one in workloads)
             or all("failed" in one.run("duetctl list", check=False)
                    for one in members)
             else "the full pools cause no error", 1)
    time.sleep(world.random.uniform(0, 2 * world.cluster.dead_seconds))
    world.log("REPAIR: the pools are enlarged, and the hosts are reset")
    for member in members:
        member.data_disk.enlarge_pool()
    switch_off(world, *members)
    for member in world.random.sample(members, 2):
        world.cluster.boot(member)
    restart_guests(world)
    return []


# ------------------------------ faults of a healthy pair that has a witness


def network_loss(world: World, _: Member) -> Repairs:
    """The network returns before the host is fenced.  Its guests continue."""
    if not world.running():
        steps.create(world)
        wait_until_healed(world)
    member = world.random.choice(world.running()).owner
    isolate_with_witness(world, member)
    world.log("REPAIR: %s has its network again" % member)
    world.cluster.connect(member)
    world.cluster.join(member)
    world.wait_for_guests()
    return []


def lose_witness(world: World) -> None:
    """The pair must report the outage, and continue."""
    witness = world.cluster.witness
    assert witness
    world.log("FAULT: the witness %s loses its power" % witness)
    witness.switch_off()
    for member in world.cluster.members:
        wait_for(lambda: " ".join(
            "%s does not report the outage for guest %s." % (member, one)
            for one in world.guests
            if member.status(one.volume())["arbiter"]["reached"]), 1)
    wake_guests(world)
    world.wait_for_guests()


def witness_outage(world: World, _: Member) -> Repairs:
    def repair() -> None:
        world.log("REPAIR: boot %s" % witness)
        witness.boot()
        settings.check(world)

    assert world.cluster.witness
    witness = world.cluster.witness
    lose_witness(world)
    return [repair]


WITNESS_FAULTS = [network_loss, witness_outage]


# ------------------------------------------------------- all faults are over


def snapshot_names(guest: Guest) -> Set[str]:
    return set(guest.snapshots) | (
        {"template.base"} if guest.is_template else set())


def snapshot_problem(guest: Guest, member: Member) -> str:
    """MEMBER must have all snapshots of GUEST, and no deleted ones."""
    wanted = snapshot_names(guest)
    found = member.snapshots(guest.volume()) - guest.unsafely_deleted
    # Other names with a dot are duet's own snapshots.
    found = {one for one in found if one in wanted or "." not in one}
    return "" if found == wanted else \
        "%s has the snapshots %s of guest %s instead of %s" % (
            member, sorted(found), guest, sorted(wanted))


def compare_snapshots(world: World, guest: Guest) -> None:
    for name in guest.snapshots:
        if len({one.snapshot_hash(guest.volume(), name)
                for one in world.cluster.members}) > 1:
            raise Broken("the snapshot %s of guest %s differs between the hosts"
                         % (name, guest))


def check_no_divergence(world: World) -> None:
    """A node resyncs a diverged copy without a command, but keeps a snapshot of
    it.  With a witness, there must be no new one."""
    found = {name for member in world.cluster.members for guest in world.guests
             for name in member.snapshots(guest.volume())
             if name.startswith("overruled.")}
    if world.cluster.witness and found - world.overruled:
        raise Broken("copies have diverged in spite of the witness: %s"
                     % sorted(found - world.overruled))
    world.overruled |= found


def replication_problem(world: World) -> str:
    world.check()
    names = sorted(one.volume() for one in world.guests + world.leftovers)
    for member in world.cluster.members:
        found = member.volumes()
        if sorted(found) != names:
            return "%s has the volumes %s instead of %s" % (
                member, sorted(found), names)
        for name, one in found.items():
            if one["state"] not in ("primary", "backup"):
                return "%s has one copy: it is %s on %s" % (
                    name, one["state"], member)
            if one["snapshots"]["one_copy"] or one["snapshots"]["lost"]:
                return "%s on %s: %s" % (name, member, one["warnings"])
        for guest in world.guests:
            if problem := snapshot_problem(guest, member):
                return problem
    for guest in world.guests:
        files = ["%s/disk/%s.img" % (one.machine.folder, guest.volume())
                 for one in world.cluster.members]
        filecmp.clear_cache()
        with guest.workload.paused() if guest.workload \
                else contextlib.nullcontext():
            if not filecmp.cmp(files[0], files[1], shallow=False):
                return "the data files differ for guest %s" % guest
    return ""


def primary_problem(world: World) -> str:
    """A running guest that holds its disk must read from its own host."""
    world.check()
    for member in world.cluster.members:
        found = member.volumes()
        for guest in world.running(member):
            state = found[guest.volume()]["state"]
            if guest.is_holder and state != "primary":
                return "guest %s runs on %s, whose node is %s" % (
                    guest, member, state)
    return ""


def wait_until_healed(world: World) -> None:
    """All volumes and snapshots must return to two equal copies without a
    command, and each primary must follow its guest."""
    wait_for(partial(replication_problem, world), 1)
    world.log("all volumes have two copies")
    check_no_divergence(world)
    world.is_healthy = True
    world.were_full.clear()
    for guest in world.guests:
        guest.current_on = set(world.cluster.members)
        guest.recovered_from = guest.missing_on = None
        compare_snapshots(world, guest)
        for saved in guest.snapshots.values():
            saved.stored_on = set(world.cluster.members)
    while world.leftovers:
        guest = world.leftovers.pop()
        with world.attempt("delete the failed clone %s" % guest, guest.owner):
            guest.owner.call("vdisk_free", guest.volid)
        os.remove(world.cluster.config_of(guest.owner, guest.vmid))
    world.wait_for_guests()
    wait_for(partial(primary_problem, world), 1)
