# SPDX-License-Identifier: BSD-3-Clause
"""Mistakes of the administrator: a command on the wrong machine or towards the
wrong one, two commands at once, and a retired host that is switched on.  A
refusal must change nothing, and a success must be true."""
import contextlib
import re
import shlex
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Dict, Iterator, List, Tuple

import changes
import host
import settings
from cluster import Member
from rules import PATIENCE, Broken, wait_for
from world import World

# A retired host may learn from a refusal that it is retired.  After an upgrade,
# the timer that checks the pools creates each VOLUME.node.
STATE = """exec 2> /dev/null
    find /etc/duet /root/.ssh /usr/share/perl5/PVE/Storage/Custom -type f \\
      -size +0 ! -name "$ignored" ! -name '*.node' -exec cksum {} + | sort
    dpkg-query -W 'duet*' nbdkit-plugin-duet
    ls /var/lib/duet/*.img /var/lib/duet-witness
    [ -n "$ignored" ] || ps -C nbdkit -o pid=
    cd /etc/pve
    cksum storage.cfg priv/authorized_keys nodes/*/{host.fw,duet-plugin}"""


def attempt(world: World, at: Member,
            line: str) -> "subprocess.CompletedProcess[str]":
    world.log("%s# %s" % (at.label(), line))
    done = at.machine.run(line, False, PATIENCE + 60 * len(world.guests),
                          stdin=subprocess.DEVNULL)
    world.commands += 1
    if done.returncode != 0:
        world.log("    refused: " + " ".join(done.stdout.split())[-400:])
    return done


@contextlib.contextmanager
def unchanged(world: World, *others: host.Host) -> Iterator[None]:
    """The body must change neither the pair's running hosts nor OTHERS."""
    retired = [one.machine for one in world.cluster.spares if one.is_retired]
    machines = [one.machine for one in world.cluster.up()] + list(others)

    def states() -> List[List[str]]:
        return [one.run("ignored=%s; %s" % ("pair.json" * (one in retired),
                                            STATE), False).stdout.splitlines()
                for one in machines]

    # duet-finish completes volumes that were created while a host was away.
    if world.is_healthy and world.cluster.up() == world.cluster.members:
        wait_for(lambda: "".join(one.run("find /etc/duet -name '*.creating'")
                                 for one in world.cluster.members), 1)
    before = states()
    yield
    for one, old, new in zip(machines, before, states()):
        if old != new:
            raise Broken("%s was changed: %s"
                         % (one.name, sorted(set(old) ^ set(new))))


def must_refuse(world: World, at: Member, line: str, cause: str,
                *others: host.Host) -> None:
    """The message must match CAUSE.  OTHERS are the machines outside the pair
    that the command concerns."""
    with unchanged(world, *others):
        done = attempt(world, at, line)
        if done.returncode == 0:
            raise Broken("a mistake was accepted: " + done.stdout[-1500:])
    if not re.search(cause, " ".join(done.stdout.split())):
        raise Broken("refused for another cause: " + done.stdout[-1500:])
    world.mistakes += 1


def at_once(world: World, *jobs: Tuple[Member, str]) -> List[bool]:
    """Returns for each command whether it has succeeded."""
    with ThreadPoolExecutor(len(jobs)) as pool:
        results = [one.returncode == 0 for one in
                   pool.map(lambda job: attempt(world, *job), jobs)]
    if not any(results):
        raise Broken("none of the simultaneous commands has succeeded")
    world.mistakes += 1
    return results


def setup_with(other: Member) -> str:
    return "./%s --peer=%s" % (changes.SETUP, other)


# ------------------------------------------------------------- other machines


def reinstall_spare(world: World, spare: Member, name: str = "") -> None:
    """SPARE boots without duet, with NAME or a free one."""
    cluster = world.cluster
    cluster.reinstall(spare, name or world.random.choice(cluster.free_names()),
                      world.random.choice(cluster.free_numbers()))


def boot_spare(world: World, spare: Member) -> None:
    """SPARE boots with its files.  It keeps its address if that is free."""
    free = world.cluster.free_numbers()
    if spare.number not in free or world.chance(0.3):
        spare.number = world.random.choice(free)
    world.cluster.set_addresses(spare)
    world.cluster.boot(spare)


def put_away(world: World, *spares: Member) -> None:
    for spare in spares:
        spare.is_up = False
        world.cluster.switch_off(spare)
        world.cluster.remove_node(spare)


def least_used_spare(world: World) -> Member:
    return min(world.cluster.spares, key=lambda one: one.is_retired)


# ---------------------- wrong successors, while the pair has only the host AT


def witness_as_host(world: World, at: Member) -> None:
    witness = world.cluster.witness
    if witness:
        must_refuse(world, at, "duetctl setup --yes " + witness.destination,
                    "a host and the witness", witness.machine)


def clone_as_host(world: World, at: Member) -> None:
    """The clone may get the lost host's name, and a machine id of its own."""
    clone = least_used_spare(world)
    name = world.random.choice([at.name, at.peer.name])
    world.log("%s is cloned as %s" % (at, name))
    clone.copy_from(at, name, world.chance(0.5))
    boot_spare(world, clone)
    at.trust(clone)
    must_refuse(world, at, "duetctl setup --yes " + clone.address(),
                "clone|name of this host", clone.machine)
    put_away(world, clone)


def host_of_other_pair(world: World, at: Member) -> None:
    """The other pair may have the same names, also for its volume.  It has lost
    a host too."""
    lost, other = world.cluster.spares
    names = [at.name, at.peer.name] if world.chance(0.5) else ["one", "two"]
    world.log("%s and %s become another pair" % tuple(names))
    for spare, name in zip((lost, other), names):
        reinstall_spare(world, spare, name)
    lost.trust(other)
    lost.run("dpkg -i --no-triggers ./*.deb && duetctl setup --yes %s && "
             "duetctl create %s 4M" % (other.address(),
                                       world.guests[0].volume()))
    put_away(world, lost)
    for first, second in (at, other), (other, at):
        first.trust(second)
        must_refuse(world, first, "duetctl setup --yes " + second.address(),
                    "another pair", other.machine)
    put_away(world, other)


WRONG_SUCCESSORS = [witness_as_host, clone_as_host, host_of_other_pair]


# --------------------------------------------------- while the pair is healthy


def third_host(world: World, _: bool) -> None:
    """A new or retired machine joins the cluster."""
    cluster, at = world.cluster, changes.any_host(world)
    spare = world.random.choice(cluster.spares)
    with changes.change(world, "a third host, and commands that do not fit"):
        if spare.is_retired and spare.name in cluster.free_names():
            boot_spare(world, spare)
        else:
            reinstall_spare(world, spare)
        cluster.add_node(spare)
        storage = world.random.choice(["", " --storage=other"])
        must_refuse(world, spare, setup_with(at) + storage,
                    "belongs to|retired|show the disks", spare.machine)
        must_refuse(world, at, setup_with(spare), "connected", spare.machine)
        must_refuse(world, at, "duet-proxmox remove --yes", "has volumes")
        must_refuse(world, at, "duetctl teardown --yes", "has volumes")
        put_away(world, spare)


def two_commands(world: World, _: bool) -> None:
    """Each host runs a command.  A volume exists if its creation succeeded.  An
    equal request that overlaps with it counts as a repetition, and succeeds."""
    lines = ["duetctl apply --new-keys --yes", changes.SETUP,
             "duetctl create one 4M", "duetctl create two 4M"]
    jobs = [(one, world.random.choice(lines)) for one in world.cluster.members]
    at = changes.any_host(world)
    keys = {name: settings.read_conf(at, name) for name in settings.KEYS}
    with changes.change(world, "two commands at once"):
        done = [line for (_, line), has_succeeded
                in zip(jobs, at_once(world, *jobs)) if has_succeeded]
        for name in sorted({one.split()[2] for one in done if "create" in one}):
            for member in world.cluster.members:
                member.run("duetctl wait insync --timeout=120 " + name)
            at.run("duetctl delete --data --yes " + name)
        if lines[0] in done:
            settings.check_new_keys(world, keys)


def data_of(member: Member) -> Dict[str, str]:
    """Returns the checksum of each volume.  The machine may be off."""
    lines = host.shell('cd "$1/disk"; find . -name "*.img" -exec cksum {} +',
                       member.machine.folder).splitlines()
    return {one.split()[2][2:-4]: one for one in lines}


def overwrite_volumes(world: World, old: Member, names: List[str]) -> None:
    """The outdated guests of OLD write where the live guests verify."""
    insist = "timeout 8 duetctl take $name --fence;" * world.chance(0.5)
    world.log("%s starts its guests%s" % (old.label(),
                                          " by force" * bool(insist)))
    old.run("""for name in %s; do { %s
          timeout 8 qemu-io -f raw -c 'write -P 238 0 128k' -c flush \\
            nbd:unix:/run/duetproxy/$name.sock; } &
        done; wait""" % (shlex.join(names), insist))


def switch_on_retired(world: World, old: Member) -> None:
    """OLD has no access to the pair, and keeps its data."""
    names = sorted(data_of(old))
    world.log("the retired %s is switched on" % old)
    with unchanged(world):
        before = data_of(old)
        boot_spare(world, old)
        time.sleep(world.cluster.dead_seconds)
        if data_of(old) != before:
            raise Broken("the data of the retired %s was changed" % old)
        overwrite_volumes(world, old, names)
        world.verify_guests()
        for line in world.random.sample([
                "apply --new-keys --yes", "create three 4M --timeout=20",
                *("delete --data --yes " + one for one in names[:1]),
                *("rename %s four" % one for one in names[1:2])], 2):
            attempt(world, old, "duetctl " + line)
    world.mistakes += 1
    put_away(world, old)


def retired_host_returns(world: World, _: bool) -> None:
    for old in [one for one in world.cluster.spares if one.is_retired]:
        with changes.change(world, "a retired host returns"):
            switch_on_retired(world, old)
