# SPDX-License-Identifier: BSD-3-Clause
"""A cluster of four plain Debian hosts, and its volumes."""
import datetime
import json
import random
import time
from typing import Any, Callable, Dict, Iterable, List, Set

import host
import rules
from machines import NAMES, Command, Machine
from network import Network
from volumes import Volume

MIB_NEW = 4
# The copies are small, so only this rate leaves time to disturb their moves.
# With a shorter dead=, a busy machine causes failovers.
SETTINGS = ["resync-rate=2M", "dead=3s", "proxy-timeout=3s"]


class Scene:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        folder, network = host.create_folder(), Network()
        self.machines = [Machine(name, folder, network) for name in NAMES]
        self.volumes: List[Volume] = []
        self.history: List[str] = []
        self.counts: Dict[str, int] = {}    # for the summary
        self.flips_bits = False
        # The hosts whose disks have returned wrong bytes.
        self.damaged: Set[Machine] = set()

    def set_up(self, packages: str, *settings: str) -> None:
        for one in self.machines:
            one.boot()
            one.install(packages)
        first = self.machines[0]
        self.run(first, "duetctl setup %s --yes" % " ".join(NAMES[1:]))
        self.run(first, "printf '%%s\\n' %s >> /etc/duet/pair.conf && "
                 "duetctl apply --yes" % " ".join([*SETTINGS, *settings]))

    def log(self, text: str) -> None:
        now = datetime.datetime.now().strftime("%T.%f")[:-3]
        self.history.append("%s %s" % (now, text))
        print(self.history[-1], flush=True)

    def count(self, what: str) -> None:
        self.counts[what] = self.counts.get(what, 0) + 1

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pause(self, most_seconds: float) -> None:
        """Makes rounds differ, and waits for nothing."""
        time.sleep(self.random.uniform(0, most_seconds))

    def choose(self, machines: Iterable[Machine], *excluded: Machine
               ) -> Machine:
        return self.random.choice([one for one in machines
                                   if one not in excluded])

    def any_host(self, *excluded: Machine) -> Machine:
        return self.choose(filter(Machine.is_up, self.machines), *excluded)

    def hosts_of(self, volume: Volume, at: Machine) -> List[Machine]:
        names = at.placement(volume.name)
        return [one for one in self.machines if one.name in names]

    def wait_for(self, problem: Callable[[], str], interval: float) -> None:
        """An error of a guest ends the wait."""
        def checked() -> str:
            for volume in self.volumes:
                if volume.guest:
                    volume.guest.check()
            return problem()

        rules.wait_for(checked, interval)

    def start(self, at: Machine, line: str) -> Command:
        self.log("%s# %s" % (at, line))
        return at.start(line)

    def run(self, at: Machine, line: str) -> str:
        return self.start(at, line).must_succeed()

    def finish(self, command: Command) -> bool:
        """Waits for a command that may fail."""
        if command.succeeds():
            return True
        self.log("    failed: %s: %s" % (
            command.title, " ".join(command.output().split())[-400:]))
        return False

    def status(self, at: Machine, volume: Volume) -> Dict[str, Any]:
        """Is empty if the node does not answer."""
        command = at.start("duetctl status --json %s 2> /dev/null" % volume)
        command.succeeds()
        return dict(json.loads(command.output() or "{}"))

    def create(self, name: str, *hosts: Machine) -> Volume:
        volume, at = Volume(name, MIB_NEW), self.any_host()
        hosts = hosts or tuple(self.random.sample(self.machines, 2))
        self.run(at, "duetctl create %s %dM --to=%s,%s"
                 % (name, MIB_NEW, *hosts))
        volume.fill(at)
        self.volumes.append(volume)
        return volume

    def start_guest(self, volume: Volume, at: Machine,
                    avoided: int = -1) -> None:
        self.log("%s: a guest uses %s" % (at, volume))
        volume.start_guest(at, self.random.getrandbits(32), avoided)

    def stop_guests(self) -> None:
        """Each guest must still be able to write."""
        for volume in self.volumes:
            if volume.guest:
                volume.guest.wait_for_writes()
                volume.stop_guest()

    def save_logs(self, folder: str) -> None:
        with open(folder + "/steps", "w") as file:
            file.write("\n".join(self.history) + "\n")
        for one in self.machines:
            with open("%s/%s.journal" % (folder, one), "w") as file:
                file.write(one.host.journal("-o", "short-precise") + "\n")
            if one.is_on:
                with open("%s/%s.status" % (folder, one), "w") as file:
                    file.write(one.host.run(
                        """df /var/lib/duet; ls -lsR /var/lib/duet
                        tail -n 99 /etc/duet/*.conf /etc/duet/cluster*.json
                        ps -e --forest -o pid,stat,args; duetctl list
                        for volume in %s; do
                          timeout 10 duetctl status $volume
                          timeout 10 duetctl snapshot list $volume
                        done""" % " ".join(map(str, self.volumes)),
                        check=False, timeout=300).stdout)
