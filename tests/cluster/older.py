# SPDX-License-Identifier: BSD-3-Clause
"""A cluster of an older release has a superseded copy and an interrupted move.
It is upgraded one host at a time, while guests write."""
from typing import List

import checks
import host
import rounds
from actions import User
from machines import Machine
from rules import Broken
from scene import Scene
from volumes import Volume

SETTINGS = ["rebuild-after=0"]


def block_links(machine: Machine, action: str) -> None:
    host.shell("""for end in sport dport; do
          ip -n "$1" rule "$2" ipproto tcp $end 7100-8099 blackhole
        done""", machine.host.network, action)


def leave_superseded_copy(scene: Scene, volume: Volume, old: Machine,
                          source: Machine, target: Machine) -> None:
    """The rebuild on TARGET, which has no other copy, cannot end before OLD is
    back.  The timer of OLD is stopped afterwards, so that its files stay."""
    rounds.power_off(scene, old)
    rounds.wait_for_solo(scene, volume, source)
    block_links(target, "add")
    rebuild = rounds.start_move(scene, volume, source, old, target)
    rounds.wait_for_rebuild(scene, volume, source, old)
    rounds.bring_back(scene)
    scene.wait_for(lambda: "" if old.has_file("*.superseded")
                   else "%s keeps the name of its copy" % old, 0.5)
    if rebuild.runs():
        rebuild.kill()
    scene.run(old, "systemctl stop duet-cluster.timer")


def leave_interrupted_move(scene: Scene, volume: Volume, source: Machine,
                           target: Machine) -> None:
    source.run("duetctl wait insync %s --snapshots --timeout=150" % volume)
    scene.wait_for(lambda: " ".join(
        line for line in checks.complaints(source)
        if line.startswith(volume.name)), 1)
    move = rounds.start_move(scene, volume, source, source, target)
    rounds.wait_for_transfer(scene, move, target)
    if not move.runs():
        raise Broken("the move has ended early: " + move.output())
    move.kill()


def upgrade(scene: Scene, machine: Machine, packages: str) -> None:
    """The commands of docs/upgrading.md."""
    scene.log("UPGRADE: %s" % machine)
    machine.install(packages)
    # A node restarts only after the timer has undone an interrupted move.
    scene.run(machine, "systemctl start duet-cluster.{service,timer}")
    if machine.has_file("*.img"):
        scene.run(machine, "duetctl upgrade")
    scene.run(machine, "systemctl reload 'duetproxy@*.service'")
    for volume in scene.volumes:
        assert volume.guest
        volume.guest.wait_for_writes()


def wait_until_replicated(scene: Scene) -> None:
    """A superseded copy stays until the hosts of the current copies are
    upgraded, because older ones cannot confirm that they have all its data."""
    def problem() -> str:
        for machine in scene.machines:
            if machine.has_file("*.incoming"):
                return "%s has the files %s" % (machine, machine.files())
            for line in checks.complaints(machine):
                if not line.startswith("superseded copy of"):
                    return "%s lists: %s" % (machine, line)
        return ""

    scene.wait_for(problem, 2)
    for volume in scene.volumes:
        scene.machines[0].run("duetctl wait insync %s --snapshots --timeout=150"
                              % volume)


def use_commands(scene: Scene, at: Machine) -> None:
    """They must work while the hosts have different releases."""
    volume = scene.random.choice(scene.volumes)
    user = User(scene, volume, at)
    user.snapshot()
    source, _, target, _ = rounds.roles(scene, volume)
    wait_until_replicated(scene)
    rounds.must_move(scene, volume, source, target)
    user.delete_snapshot()
    wait_until_replicated(scene)


def check_versions(scene: Scene) -> None:
    versions: List[str] = []
    for volume in scene.volumes:
        for machine in scene.hosts_of(volume, scene.machines[0]):
            status = scene.status(machine, volume)
            versions.append(status["version"])
            if status["replaced"] or len(set(versions)) > 1:
                raise Broken("%s runs an older node of %s" % (machine, volume))


def replace_members(scene: Scene) -> None:
    """The first command installs an etcd that can get new members.  Then two
    members lose their data, one after the other."""
    at = scene.machines[0]
    scene.run(at, "duetctl host add --yes")
    for machine in scene.machines[1:3]:
        version = machine.run("etcd --version").splitlines()[0]
        scene.log("FAULT: %s loses its member (%s)" % (machine, version))
        machine.run("systemctl stop 'duet-witness-*'; "
                    "rm -r /var/lib/duet-witness/*/data")
        output = at.run("duetctl host add --yes")
        if "Promoting the member of etcd on %s" % machine not in output:
            raise Broken("the member is not replaced: " + output)


def play(scene: Scene, packages: str) -> None:
    first, second, third, fourth = scene.random.sample(scene.machines, 4)
    rebuilt = scene.create("rebuilt", first, second)
    moved = scene.create("moved", first, third)
    for volume, at in (rebuilt, third), (moved, fourth):
        User(scene, volume, at).snapshot()
        scene.start_guest(volume, at)
    checks.wait_until_healthy(scene)
    leave_superseded_copy(scene, rebuilt, first, second, fourth)
    leave_interrupted_move(scene, moved, first, second)
    block_links(fourth, "del")
    second.run("duetctl wait insync %s --snapshots --timeout=150" % rebuilt)
    if not first.has_file("*.superseded") or not second.has_file("*.incoming"):
        raise Broken("the older release has left no files")
    upgrade(scene, first, packages)
    for machine in scene.random.sample([second, third, fourth], 3):
        wait_until_replicated(scene)
        use_commands(scene, machine)
        upgrade(scene, machine, packages)
    check_versions(scene)
    replace_members(scene)
    checks.check_all(scene)
    scene.count("upgrade")
