# SPDX-License-Identifier: BSD-3-Clause
"""A pair of an older release is upgraded one host at a time, while its guests
write.  The commands for both hosts must work from either one meanwhile."""
import changes
import faults
import mistakes
import steps
import successor
from cluster import Member
from rules import Broken
from world import World

POOL = "/srv/slow"


def check_both(world: World, line: str, part: str, is_wanted: bool) -> None:
    for member in world.cluster.members:
        output = member.run(line)
        if (part in output) != is_wanted:
            raise Broken("%s: %s: %s" % (member, line, output))


def use_commands(world: World, at: Member) -> None:
    """The other host deletes what AT has created."""
    def duetctl(member: Member, words: str) -> None:
        world.log("%s# duetctl %s" % (member, words))
        member.run("duetctl %s --peer-via=ssh" % words)
        world.commands += 1

    line = "# edited on %s in command %d" % (at, world.commands)
    with changes.change(world, "commands on %s" % at):
        duetctl(at, "pool add slow " + POOL)
        duetctl(at, "create one 4M --pool=slow")
        duetctl(at, "rename one two")
        check_both(world, "duetctl wait insync --timeout=120 two && ls %s/duet"
                   % POOL, "two.img", True)
        duetctl(at.peer, "delete two --data --yes")
        check_both(world, "ls %s/duet" % POOL, ".img", False)
        duetctl(at, "pool remove slow")
        check_both(world, "cat /etc/duet/pair.conf", POOL, False)
        at.run("echo '%s' >> /etc/duet/pair.conf" % line)
        duetctl(at, "apply --new-keys --yes")
        check_both(world, "cat /etc/duet/pair.conf", line, True)
    steps.random_steps(world, 3)
    faults.wait_until_healed(world)


def upgrade(world: World, member: Member) -> None:
    with changes.change(world, "upgrade %s" % member):
        member.run("rm ./*.deb")
        world.cluster.copy_packages(member)
        # The new duetctl decides before it is installed.
        mistakes.must_refuse(world, member, "./duet-proxmox setup", "Continue")
        mistakes.must_refuse(world, member, "./%s --network=10.9.0.0/24"
                             % changes.SETUP, "no address in 10.9")
        with member.polling:
            member.run("dpkg -i --no-triggers ./*.deb && "
                       "systemctl restart pvedaemon && duetctl upgrade")
        for guest in world.running(member):
            member.run("systemctl reload duetproxy@" + guest.volume())
        # An older host was not asked, but the plan must not deny its copies.
        mistakes.must_refuse(world, member,
                             "duetctl setup " + member.peer.address(),
                             "^(?!.*has no copy).*Continue")


def upgrade_both(world: World, packages: str) -> None:
    world.cluster.packages = packages
    for member in world.cluster.members:
        member.trust(member.peer)
        steps.create(world)
    for member in world.cluster.members:
        upgrade(world, member)


def play(world: World, packages: str) -> int:
    """At the end, a host is replaced.  Returns the number of upgraded hosts."""
    cluster = world.cluster
    for member in cluster.members:
        member.trust(member.peer)
        member.run("mount --mkdir -t tmpfs -o size=64M tmpfs " + POOL)
        steps.create(world)
    cluster.packages = packages
    for member in cluster.members:
        upgrade(world, member)
        for at in cluster.members:
            use_commands(world, at)
    if len({one.run("cat /etc/duet/pair.json") for one in cluster.members}) > 1:
        raise Broken("the hosts have different records")
    for guest in world.guests:
        status = guest.owner.status(guest.volume())
        if status["version"] != status["peer"]["version"] or status["replaced"]:
            raise Broken("an older node runs for guest %s" % guest)
    # Older releases do not store how to reach the other host.
    cluster.members[0].run(changes.SETUP)
    successor.replace_host(world, False)
    return len(cluster.members)
