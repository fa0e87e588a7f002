# SPDX-License-Identifier: BSD-3-Clause
"""Three test hosts with Debian 13 as a Proxmox VE cluster.  The test takes the
part of corosync: it tells the hosts which of them are online."""
import contextlib
import json
import os
import re
import threading
import time
from typing import Any, Callable, Iterator, List

import disks
import host
from network import Network

HERE = os.path.dirname(os.path.realpath(__file__))
ADDRESSES = {"alpha": "192.0.2.1", "beta": "192.0.2.2", "gamma": "192.0.2.3"}
SERVICES = "qmeventd pvestatd pve-ha-crm pve-ha-lrm pve-guests"
PATIENCE = 600
TROUBLE = re.compile(r"(?i)warn|\berror|fail|degraded|insecure|uninitialized")


def wait_until(what: str, holds: Callable[[], object],
               interval: float = 0.2) -> None:
    end = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < end, "not within %d s: %s" % (PATIENCE, what)
        time.sleep(interval)


class Node(host.Host):
    def inside(self, *words: str) -> List[str]:
        """qm moves QEMU into a scope, so it must run in the host's cgroups."""
        return super().inside(
            "systemd-run", "--quiet", "--pipe", "--collect", "--same-dir",
            "--expand-environment=no", "--setenv=HOME",
            "--property=KillMode=process", "--property=IgnoreSIGPIPE=no",
            *words)

    def attempt(self, command: str) -> Any:
        """Runs and logs COMMAND, which may fail."""
        began = time.time()
        done = self.run(command, False, PATIENCE, input="")
        with open(self.folder + "/../commands.log", "a") as log:
            print("%s %s# %s\n%s(status %d after %.1f s)" % (
                time.strftime("%T", time.localtime(began)), self.name, command,
                done.stdout, done.returncode, time.time() - began), file=log)
        return done

    def output(self, command: str) -> str:
        done = self.attempt(command)
        assert done.returncode == 0, \
            "%s: %s:\n%s" % (self.name, command, done.stdout)
        return str(done.stdout)

    def task(self, command: str, accept: str = "") -> str:
        """Proxmox VE turns some errors into warnings.  So each warning must
        match the pattern ACCEPT."""
        output = self.output(command)
        for line in filter(TROUBLE.search, output.splitlines()):
            assert accept and re.search(accept, line), \
                "%s: %s:\n%s" % (self.name, command, output)
        return output

    def volumes(self) -> Any:
        listed = json.loads(self.run("duetctl list --json", stderr=None).stdout)
        return {one["volume"]: one for one in listed}

    def set_ha_state(self, state: str) -> None:
        """Changes only the membership.  The HA manager notices that itself."""
        path = self.folder + "/../pve/membership"
        content = json.loads(disks.read(path) or '{"node_status": {}}')
        content["node_status"][self.name] = state
        with open(path + ".new", "w") as file:
            json.dump(content, file)
        os.rename(path + ".new", path)

    def shut_down(self) -> None:
        assert self.process
        self.run("systemctl poweroff", check=False, input="")
        self.process.wait(PATIENCE)
        self.set_link("down")
        self.set_ha_state("unknown")

    @contextlib.contextmanager
    def hanging(self) -> Iterator[None]:
        """The kernel accepts connections, but no program answers.  The host
        stays online for Proxmox VE, as if only corosync still ran."""
        host.shell('echo 1 > "$1/cgroup.freeze"', self.cgroup)
        try:
            yield
        finally:
            host.shell('echo 0 > "$1/cgroup.freeze"', self.cgroup)


class Datacenter:
    def __init__(self, debian: str) -> None:
        self.folder = host.create_folder()
        self.pve = self.folder + "/pve"
        self.longest_lock = 0.0
        os.symlink(debian, self.folder + "/base")
        host.shell("""cd "$1"; mkdir -p .guests ha priv/lock
            printf 'dir: local\\n\\tpath /var/lib/vz\\n\\tcontent images\\n' \
              > storage.cfg""", self.pve)
        network = Network()
        self.nodes = {name: Node(name, self.folder, 4096) for name in ADDRESSES}
        for node in self.nodes.values():
            network.plug(node, ["eth0"])
            self.join(node)
            host.shell('"$@"', HERE + "/install.sh", debian,
                       node.folder + "/upper")
        threading.Thread(target=self.watch_lock, daemon=True).start()

    def join(self, node: Node) -> None:
        host.shell("""cd "$1"
            ip -n "$4" addr add "$3/24" dev eth0
            echo "$2 $3" >> members
            mkdir -p "nodes/$2/qemu-server"
            echo "$2 $(cat ../key.pub)" > "nodes/$2/ssh_known_hosts" """,
                   self.pve, node.name, ADDRESSES[node.name], node.network)

    def boot(self) -> None:
        for node in self.nodes.values():
            node.power_on()
            node.output("dpkg -i /opt/pve-triggers.deb")
            node.output("systemctl -q enable %s && "
                        "systemctl start multi-user.target" % SERVICES)
            node.sync_disks()

    def watch_lock(self) -> None:
        while True:
            now = time.time()
            with contextlib.suppress(FileNotFoundError):
                taken = os.path.getmtime(self.pve + "/priv/lock/storage-duet")
                self.longest_lock = max(self.longest_lock, now - taken)
            time.sleep(0.1)

    def ha_status(self) -> Any:
        return json.loads(disks.read(self.pve + "/ha/manager_status") or "{}")

    def without_copy(self, volume: str) -> Node:
        node, = (one for one in self.nodes.values() if not os.path.exists(
            "%s/disk/%s.img" % (one.folder, volume)))
        return node

    def await_health(self) -> None:
        for node in self.nodes.values():
            wait_until("%s lists no problems" % node.name, lambda: all(
                one["healthy"] and not one["problems"]
                for one in node.volumes().values()), 3)

    def save_logs(self, folder: str) -> None:
        host.shell('mkdir -p "$2"; cp "$1"/commands.log "$2"',
                   self.folder, folder)
        for name, node in self.nodes.items():
            with open("%s/%s.log" % (folder, name), "w") as file:
                print(node.journal(), file=file)
