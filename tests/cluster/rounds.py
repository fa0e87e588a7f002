# SPDX-License-Identifier: BSD-3-Clause
"""Each round begins with a healthy cluster, and ends with all hosts up.  No
round destroys the last copy of any content.  A guest's host keeps its power."""
import re
import time
from typing import Callable, List, Optional, Tuple

import checks
from actions import User
from content import data_of, stamps
from machines import Command, Machine, cut_power
from rules import Broken
from scene import Scene
from volumes import MIB, Volume

# ------------------------------------------------------------ parts of rounds


def roles(scene: Scene, volume: Volume) -> Tuple[Machine, ...]:
    """Returns the two hosts with a copy, and the other two, in random order."""
    holders = scene.hosts_of(volume, scene.machines[0])
    others = [one for one in scene.machines if one not in holders]
    return (*scene.random.sample(holders, 2), *scene.random.sample(others, 2))


def power_off(scene: Scene, *machines: Machine) -> None:
    scene.log("FAULT: power cut of " + ", ".join(map(str, machines)))
    cut_power(*machines)


def strike(scene: Scene, machine: Machine) -> None:
    if scene.chance(0.67):
        power_off(scene, machine)
    else:
        scene.log("FAULT: %s loses its network" % machine)
        machine.set_network(False)


def note_lone_starts(scene: Scene, booted: Machine) -> None:
    """A node that starts without its peer cannot tell whether it was restored.
    So after a rebuild, duet may keep the peer's copy."""
    for volume in scene.volumes:
        hosts = scene.hosts_of(volume, booted)
        if booted in hosts and not all(one.is_on and one.is_connected
                                       for one in hosts):
            volume.may_keep_snapshots = True


def bring_back(scene: Scene, *machines: Machine) -> None:
    """By default, all hosts return."""
    for one in scene.random.sample(machines or scene.machines,
                                   len(machines or scene.machines)):
        if not one.is_on:
            scene.log("REPAIR: boot %s" % one)
            one.boot()
            note_lone_starts(scene, one)
        elif not one.is_connected:
            scene.log("REPAIR: connect %s" % one)
            one.set_network(True)


def spoil(scene: Scene, volume: Volume, machine: Machine) -> int:
    """Returns the number of the block, which has data."""
    block = scene.random.choice([number for number, stamp
                                 in enumerate(volume.state) if stamp])
    scene.log("FAULT: block %d of %s on %s cannot be read"
              % (block, volume, machine))
    machine.spoil(volume.name, block)
    return block


def maybe_start_guest(scene: Scene, volume: Volume, at: Machine,
                      avoided: int = -1) -> None:
    if scene.chance(0.75):
        scene.start_guest(volume, at, avoided)


def start_move(scene: Scene, volume: Volume, at: Machine, source: Machine,
               target: Optional[Machine]) -> Command:
    return scene.start(at, "duetctl move %s --from=%s%s" % (
        volume, source, " --to=%s" % target if target else ""))


def must_move(scene: Scene, volume: Volume, source: Machine,
              target: Optional[Machine] = None) -> None:
    """A busy machine can exceed a time limit of a move, so there is a second
    attempt."""
    at = scene.any_host()
    if not scene.finish(start_move(scene, volume, at, source, target)):
        scene.count("repeated move")
        at.run("duetctl wait insync %s --snapshots --timeout=150" % volume)
        if source in scene.hosts_of(volume, at):
            start_move(scene, volume, at, source, target).must_succeed()


def wait_for_transfer(scene: Scene, move: Command, target: Machine) -> None:
    scene.wait_for(lambda: "the move does not begin" if move.runs()
                   and not target.has_file("*.incoming") else "", 0.1)


def wait_for_rebuild(scene: Scene, volume: Volume, source: Machine,
                     lost: Machine) -> Machine:
    """Returns the new host as soon as it has a data file."""
    def targets() -> List[Machine]:
        return [one for one in scene.hosts_of(volume, source)
                if one not in (source, lost) and one.has_file("%s.img" % volume)
                and one.name in one.placement(volume.name)]

    found: List[Machine] = []

    def problem() -> str:
        found.extend(targets())
        return "" if found else "%s is not rebuilt" % volume

    scene.wait_for(problem, 0.2)
    scene.log("%s is being rebuilt on %s" % (volume, found[0]))
    return found[0]


def wait_for_solo(scene: Scene, volume: Volume, at: Machine) -> None:
    scene.wait_for(lambda: "" if scene.status(at, volume).get("state") == "solo"
                   else "%s does not take over %s" % (at, volume), 0.5)


def wait_for_resync(scene: Scene, volume: Volume, at: Machine) -> None:
    """Does not wait for snapshots, or for the repair of bad sectors."""
    scene.wait_for(lambda: "" if scene.status(at, volume).get("state") in (
        "primary", "backup") else "the resync of %s does not end" % volume, 0.5)


# --------------------------------------------------------------------- moves


def busy_move(scene: Scene, volume: Volume) -> None:
    """Users roll back, resize and take snapshots during a move."""
    source, _, target, _ = roles(scene, volume)
    at = scene.any_host()
    maybe_start_guest(scene, volume, at)
    move = start_move(scene, volume, scene.any_host(), source, target)
    wait_for_transfer(scene, move, target)
    volume.may_keep_snapshots = True
    for _ in range(3):
        scene.pause(2.5)
        if move.runs():
            User(scene, volume, at, may_fail=True).act(1, "move")
    scene.finish(move)


def interrupted_move(scene: Scene, volume: Volume) -> None:
    """The last steps of a move take about a second, so half of the cuts aim
    there."""
    source, keeper, target, _ = roles(scene, volume)
    at = scene.any_host()
    maybe_start_guest(scene, volume, at)
    conf = "%s/conf/%s.conf" % (source.host.folder, volume)
    before = open(conf).read()
    move = start_move(scene, volume, at, source, target)
    if scene.chance(0.5):
        scene.wait_for(lambda: "the move does not end" if move.runs()
                       and open(conf).read() == before else "", 0.05)
        scene.pause(2)
    else:
        scene.pause(6)
    strike(scene, scene.choose([source, keeper, target], at))
    scene.pause(15)
    bring_back(scene)
    scene.finish(move)
    scene.wait_for(lambda: "the job of the move does not end" if re.search(
        "move: (running|waiting)", at.run("duetctl jobs")) else "", 2)


def move_with_bad_sectors(scene: Scene, volume: Volume) -> None:
    """One of the copies has a bad sector, usually the one that leaves."""
    source, keeper, target, _ = roles(scene, volume)
    block = spoil(scene, volume, source if scene.chance(0.6) else keeper)
    maybe_start_guest(scene, volume, scene.any_host(), block)
    must_move(scene, volume, source, target)
    volume.may_keep_snapshots = True


def move_from_full_pools(scene: Scene, volume: Volume) -> None:
    """The guest needs no room, because it has overwritten all blocks since the
    newest snapshot.  The move must not take the room that is left."""
    source, keeper, target, _ = roles(scene, volume)
    at = scene.any_host()
    volume.fill(at)
    scene.start_guest(volume, at)
    full = scene.random.choice([[source], [keeper], *[[source, keeper]] * 2])
    for machine in full:
        mib = scene.random.randint(1, 6)
        scene.log("FAULT: the pool of %s has %d MiB left" % (machine, mib))
        machine.fill_pool(mib * MIB)
    must_move(scene, volume, source, target)
    scene.stop_guests()
    for machine in full:
        machine.make_room()


# ------------------------------------------------------------------ rebuilds


def busy_rebuild(scene: Scene, volume: Volume) -> None:
    """Users roll back, resize and take snapshots during a rebuild.  Then a
    second host may fail."""
    lost, source, _, _ = roles(scene, volume)
    at = scene.any_host(lost)
    maybe_start_guest(scene, volume, at)
    strike(scene, lost)
    target = wait_for_rebuild(scene, volume, source, lost)
    volume.may_keep_snapshots = True
    User(scene, volume, at, may_fail=True).act(2, "rebuild")
    if scene.chance(0.5):
        strike(scene, scene.choose([source, target], at))
        scene.pause(5)
    bring_back(scene)


def interrupted_rebuild(scene: Scene, volume: Volume) -> None:
    """The first host may be back when the source or the target fails."""
    lost, source, _, _ = roles(scene, volume)
    at = scene.any_host(lost)
    maybe_start_guest(scene, volume, at)
    strike(scene, lost)
    target = wait_for_rebuild(scene, volume, source, lost)
    scene.pause(3)
    strike(scene, scene.choose([source, target], at))
    if scene.chance(0.5):
        bring_back(scene, lost)
        scene.pause(20)
    scene.pause(5)
    bring_back(scene)


def rebuild_with_bad_sectors(scene: Scene, volume: Volume) -> None:
    """Only the host that is away has a readable copy of one block."""
    lost, source, _, _ = roles(scene, volume)
    block = spoil(scene, volume, source)
    maybe_start_guest(scene, volume, scene.any_host(lost), block)
    strike(scene, lost)
    volume.may_keep_blocks = True
    wait_for_rebuild(scene, volume, source, lost)
    if scene.chance(0.7):
        wait_for_resync(scene, volume, source)
    bring_back(scene)


def rebuild_without_snapshot(scene: Scene, volume: Volume) -> None:
    """A node misses a snapshot.  Its peer fails before the node has fetched
    that snapshot."""
    lost, source, _, _ = roles(scene, volume)
    user = User(scene, volume, lost)
    if len(volume.snapshots) > 1:
        user.delete_snapshot()
    scene.run(source, "systemctl stop duet-cluster.timer duet@%s" % volume)
    lost.run("systemctl stop duet-cluster.timer")       # no rebuild begins
    volume.fill(lost)
    user.snapshot()
    volume.fill(lost)
    scene.run(source, "systemctl start duet-cluster.timer duet@%s" % volume)
    wait_for_resync(scene, volume, source)
    power_off(scene, lost)
    volume.may_keep_snapshots = True
    wait_for_rebuild(scene, volume, source, lost)
    bring_back(scene)


def read_only_pool(scene: Scene, volume: Volume) -> None:
    """The pool loses its copy, or must not get the new one."""
    leaving, staying, spare, _ = roles(scene, volume)
    broken = scene.choose([leaving, spare])
    scene.start_guest(volume, scene.any_host(broken, leaving))
    scene.log("FAULT: the pool of %s is read-only" % broken)
    broken.make_read_only()
    if broken is spare and scene.chance(0.5):
        must_move(scene, volume, leaving)
    else:
        if broken is spare:
            strike(scene, leaving)
        wait_for_rebuild(scene, volume, staying, leaving)
        wait_for_resync(scene, volume, staying)
    if broken in scene.hosts_of(volume, staying):
        raise Broken("the read-only pool of %s has got %s" % (broken, volume))
    bring_back(scene)
    power_off(scene, broken)
    bring_back(scene)


# --------------------------------------------------------------- other rounds


def write_to_old_copy(scene: Scene, volume: Volume, at: Machine) -> None:
    """A guest starts on a restored host.  duet may refuse it."""
    stamp = next(stamps)
    with open(at.host.path("/tmp/block"), "wb") as file:
        file.write(data_of(0, stamp))
    if scene.finish(scene.start(
            at, "timeout 20 nbdcopy --flush /tmp/block "
            "'nbd+unix:///?socket=/run/duetproxy/%s.sock'" % volume)):
        volume.diverged.add((stamp, 0))
    else:
        volume.other_state = [stamp] + volume.state[1:]
    volume.may_keep_blocks = True


def restored_host(scene: Scene, volume: Volume) -> None:
    """After a blackout, a host is restored from its backup.  The host with the
    current copy boots last."""
    restored, current, _, _ = roles(scene, volume)
    at = scene.any_host()
    # If the primary follows the guest after the backup, the generation shows
    # that the restored copy is old.  That is the easier case.
    scene.start_guest(volume, at)
    assert volume.guest
    volume.guest.wait_for_writes(scene.random.choice([1, 30, 30]))
    scene.log("%s is backed up" % restored)
    restored.back_up()
    User(scene, volume, at).act(scene.random.choice([0, 0, 1, 2]))
    volume.guest.wait_for_writes(25)
    scene.stop_guests()
    checks.wait_until_healthy(scene)
    hosts = scene.hosts_of(volume, at)
    power_off(scene, *scene.machines)
    scene.log("FAULT: %s is restored" % restored)
    restored.restore()
    volume.may_keep_snapshots = True
    bring_back(scene, *(one for one in scene.machines if one is not current))
    # The guest runs outside the host, so a proxy takes it for a remote client
    # that has survived the boot.  A real guest is forgotten, and not fenced.
    restored.run("rm -f /var/lib/duetproxy/*.turn")
    # The node may serve or refuse.  Some rounds leave time for a rebuild.
    end = time.monotonic() + 30
    while not (serves := scene.status(restored, volume).get("serving")) \
            and time.monotonic() < end:
        time.sleep(1)
    if serves and restored in hosts and scene.chance(0.35):
        write_to_old_copy(scene, volume, restored)
    if scene.chance(0.3):
        scene.pause(40)
    bring_back(scene)
    scene.run(restored, "systemctl start duet-cluster.service || true")
    if scene.hosts_of(volume, restored) != hosts:
        volume.may_keep_blocks = True


def interrupted_commands(scene: Scene, volume: Volume) -> None:
    """A host fails while another volume is created, renamed and deleted."""
    at = scene.any_host()
    scene.start_guest(volume, at)
    command = scene.start(
        scene.any_host(), "duetctl create new 4M --timeout=20 && duetctl "
        "rename new other && duetctl delete other --data --yes")
    scene.pause(8)
    strike(scene, scene.any_host(at))
    scene.pause(10)
    bring_back(scene)
    scene.finish(command)

    def problem(name: str) -> str:
        deletion = at.start("duetctl delete %s --data --yes" % name)
        return "" if deletion.succeeds() or "no such volume" \
            in deletion.output() else deletion.output()

    for name in "new", "other":
        scene.wait_for(lambda: problem(name), 5)


Round = Callable[[Scene, Volume], None]
ROUNDS: List[Round] = [
    *[busy_move, interrupted_move, busy_rebuild, restored_host] * 2,
    move_with_bad_sectors, move_from_full_pools, interrupted_rebuild,
    rebuild_with_bad_sectors, rebuild_without_snapshot, read_only_pool,
    interrupted_commands]


def play(scene: Scene, one_round: Round) -> None:
    volume = scene.random.choice(scene.volumes)
    User(scene, volume, scene.any_host()).act(scene.random.randint(1, 3))
    checks.wait_until_healthy(scene)
    scene.log("ROUND: %s of %s, which is on %s" % (
        one_round.__name__, volume,
        " and ".join(map(str, scene.hosts_of(volume, scene.machines[0])))))
    one_round(scene, volume)
    checks.check_all(scene)
    scene.count(one_round.__name__)
