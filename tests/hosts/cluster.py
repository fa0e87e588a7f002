# SPDX-License-Identifier: BSD-3-Clause
"""Two test hosts as a Proxmox VE cluster with a third vote.  The cluster's
network is eth0, and duet replicates over eth1.  eth0 is duet's second path.
Two spare machines can replace a host, and two more can become the witness."""
import contextlib
import errno
import glob
import json
import os
import shutil
import socket
import threading
import time
from typing import Any, Dict, Iterator, List, Optional, Set
from urllib.parse import urlsplit

import disks
import host
from network import DEVICES, Network
from rules import PATIENCE, Broken, Refused, wait_for
from witness import Witness

HERE = os.path.dirname(os.path.realpath(__file__))
STORE = "duet"
DISK_MIB = 320
POLL_SECONDS = 10               # the interval of pvestatd
# The names and the last bytes of the addresses that hosts can have.
NAMES, NUMBERS = ["alpha", "beta", "epsilon", "zeta"], [1, 2, 5, 6]
WITNESSES = {"gamma": 103, "delta": 104}


def replace_file(path: str, text: str) -> None:
    with open(path + ".new", "w") as file:
        file.write(text)
    os.rename(path + ".new", path)


class Member:
    """A host with the services of Proxmox VE."""
    peer: "Member"

    def __init__(self, machine: host.Host, number: int) -> None:
        self.machine = machine
        self.name = machine.name
        self.number = number        # the last byte of its addresses
        self.is_retired = False     # it has the files of a former host
        self.is_up = False
        self.data_disk = disks.Disk(machine.folder, "disk")
        self.is_full = False
        self.has_duet = False       # it has the storage, and starts guests
        self.polling = threading.Lock()     # held while pvestatd polls

    def __str__(self) -> str:
        return self.name

    def address(self) -> str:
        return "192.0.2.%d" % self.number

    def label(self) -> str:
        """Several machines may have the same name."""
        return "%s(.%d)" % (self.name, self.number)

    def runs(self) -> bool:
        """Unlike is_up, this does not depend on what the cluster sees."""
        return bool(self.machine.process
                    and self.machine.process.poll() is None)

    def create_keys(self) -> None:
        """Root knows only the witnesses, and the cluster manages its logins."""
        host.shell("""cd "$1"
            for key in home/.ssh/id_ed25519 upper/etc/ssh/ssh_host_ed25519_key
            do
              rm -f $key $key.pub
              ssh-keygen -q -t ed25519 -N '' -C "root@$2" -f $key
            done
            for number in "${@:3}"; do
              echo "203.0.113.$number $(cat ../key.pub)"
            done > home/.ssh/known_hosts
            cat home/.ssh/id_ed25519.pub >> ../pve/priv/authorized_keys
            ln -sf /etc/pve/priv/authorized_keys home/.ssh/""",
                   self.machine.folder, self.name,
                   *map(str, WITNESSES.values()))

    def host_key(self) -> str:
        return host.shell('cut -d " " -f 1,2 "$1"/upper/etc/ssh/*_key.pub',
                          self.machine.folder)

    def trust(self, other: "Member") -> None:
        """Root accepts the key of OTHER for each address that it has now."""
        for address in other.run("hostname -I").split():
            self.run("ssh-keygen -R {0}; echo {0} {1} >> .ssh/known_hosts; "
                     "sync -f .ssh".format(address, other.host_key()))

    def install(self, source: Optional[str]) -> None:
        """Installs Proxmox VE from SOURCE, or its stand-in."""
        upper = self.machine.folder + "/upper/"
        code = [host.HERE + "/stand-in/PVE"]
        pvesm = host.HERE + "/stand-in/pvesm"
        if source:
            code = ["%s/pve-%s/src/PVE" % (source, part) for part in
                    ("common", "guest-common", "cluster", "storage")]
            code.append(host.HERE + "/PVE")
            pvesm = source + "/pve-storage/src/bin/pvesm"
        for folder in code:
            shutil.copytree(folder, upper + host.PERL, dirs_exist_ok=True)
        shutil.copytree(HERE + "/units", upper + "usr/lib/systemd/system",
                        dirs_exist_ok=True)
        os.makedirs(upper + "usr/sbin", exist_ok=True)
        shutil.copy(host.HERE + "/call.pl", upper + "usr/sbin/pve-call")
        for program in pvesm, HERE + "/stop-guests.sh":
            shutil.copy(program, upper + "usr/sbin")

    def erase(self, name: str) -> None:
        """Leaves the files of a new host.  The host must be off."""
        self.name = self.machine.name = name
        self.has_duet = self.is_retired = False
        self.machine.replace_disks()

    def copy_from(self, original: "Member", name: str, has_id: bool) -> None:
        """Makes this host a clone, with its own machine id if HAS_ID."""
        self.erase(name)
        original.freeze()
        host.shell("""rm -r "$2"/system/{upper,home,conf}
            cp -a "$1"/system/{upper,home,conf} "$2/system"
            cp -a "$1/disk/." "$2/disk" """,
                   original.machine.folder, self.machine.folder)
        original.thaw()
        etc = self.machine.folder + "/upper/etc/"
        replace_file(etc + "hostname", name + "\n")
        if has_id:
            replace_file(etc + "machine-id", os.urandom(16).hex() + "\n")

    def journal(self) -> str:
        return self.machine.journal("-o", "short-precise") + "\n"

    def run(self, command: str, check: bool = True) -> str:
        return self.machine.run(command, check, PATIENCE).stdout

    def request(self, function: str, *arguments: Any,
                **environment: str) -> Dict[str, Any]:
        request = json.dumps([environment, function, True, *arguments])
        with socket.socket(socket.AF_UNIX) as daemon:
            daemon.settimeout(PATIENCE)
            daemon.connect(self.machine.path("/run/pvedaemon.sock"))
            daemon.sendall(request.encode() + b"\n")
            try:
                return dict(json.loads(daemon.makefile().readline()))
            except TimeoutError:
                raise Broken("%s hangs on %s" % (function, self)) from None

    def call(self, function: str, *arguments: Any, **environment: str) -> Any:
        """Calls FUNCTION of PVE::Storage in scalar context."""
        answer = self.request(function, *arguments, **environment)
        if answer["error"]:
            raise Refused("%s on %s: %s" % (
                function, self, " ".join(answer["error"].split())))
        return answer["returned"][0]

    def poll(self) -> None:
        """Asks for the status of the storage, as pvestatd does."""
        with self.polling:
            if self.is_up and self.has_duet:
                answer = self.request("storage_info")
                if not answer["returned"][0][STORE]["active"]:
                    raise Broken("the storage is not active on %s: %s"
                                 % (self, answer["warnings"]))

    def volumes(self) -> Dict[str, Any]:
        found = json.loads(self.run("duetctl list --json 2> /dev/null"))
        return {one["volume"]: one for one in found}

    def status(self, volume: str) -> Dict[str, Any]:
        return dict(json.loads(self.run("duetctl status --json " + volume)))

    def snapshots(self, volume: str) -> Set[str]:
        """Returns the names of the snapshots that this host can serve."""
        found = json.loads(self.run("duetctl snapshot list --json " + volume))
        return {one["name"] for one in found["snapshots"]
                if one["here"] and one["state"] == "kept"}

    def snapshot_reader(self, volume: str, name: str) -> str:
        """Returns a command that reads the snapshot from this host's node, not
        through the proxy."""
        uri = urlsplit(self.status(volume)["nbd"][0])
        return "nbdcopy '%s://%s/snapshot/%s?%s' -" % (uri.scheme, uri.netloc,
                                                       name, uri.query)

    def snapshot_hash(self, volume: str, name: str) -> str:
        return self.run("set -o pipefail; %s | cksum"
                        % self.snapshot_reader(volume, name))

    def set_cable(self, device: str, state: str) -> None:
        host.shell('ip -n "$1" link set "$2" "$3"', self.machine.network,
                   device, state)

    def freeze(self) -> None:
        """Stops all services at the same moment."""
        with open(self.machine.cgroup + "/cgroup.freeze", "w") as file:
            file.write("1")

    def thaw(self) -> None:
        with open(self.machine.cgroup + "/cgroup.freeze", "w") as file:
            file.write("0")

    @contextlib.contextmanager
    def hanging_disk(self) -> Iterator[None]:
        host.shell('fsfreeze --freeze "$1/disk"', self.machine.folder)
        try:
            yield
        finally:
            host.shell('fsfreeze --unfreeze "$1/disk"', self.machine.folder)

    def fill_disk(self) -> None:
        self.is_full = True
        with open(self.machine.folder + "/disk/filler", "wb") as file:
            room = os.fstatvfs(file.fileno())
            size = max(room.f_bavail * room.f_frsize - (4 << 20), 4096)
            try:
                while True:
                    os.posix_fallocate(file.fileno(), file.seek(0, 2), size)
                    size = 4096
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def make_room(self) -> None:
        os.remove(self.machine.folder + "/disk/filler")
        self.is_full = False

    def lose_quorum(self) -> None:
        """The host keeps a private copy of /etc/pve until its next boot."""
        status = json.dumps({"node_status": {self.peer.name: "unknown"}})
        self.run("""set -e; cp -a /etc/pve /run/pve; cd /run/pve
            rm local; mkdir -m 555 local; echo '%s' > ha/manager_status
            mount --bind /run/pve /etc/pve""" % status)


class Cluster:
    def __init__(self, packages: str, source: Optional[str],
                 dead_ms: int, file_system: str) -> None:
        folder = host.create_folder()
        self.switches = Network()
        self.machines = [
            Member(host.Host(name, folder, DISK_MIB, file_system), number)
            for name, number in zip(NAMES, NUMBERS)]
        self.members, self.spares = self.machines[:2], self.machines[2:]
        self.nodes: List[Member] = []           # the hosts of the cluster
        alpha, beta = self.members
        alpha.peer, beta.peer = beta, alpha
        self.third_machines = [
            Witness(host.Host(name, folder, DISK_MIB, file_system), number,
                    self.switches) for name, number in WITNESSES.items()]
        self.witness: Optional[Witness] = None
        self.packages, self.source = packages, source
        self.subnet = 0                         # of eth1
        self.folder = folder + "/pve"
        self.dead_seconds = dead_ms / 1000
        self.is_link_cut = False                # on both paths
        self.is_cable_out = False               # only eth1
        self.error: Optional[str] = None        # of pvestatd
        os.mkdir(self.folder + "/ha")
        os.mkdir(self.folder + "/firewall")
        replace_file(self.folder + "/firewall/cluster.fw",
                     "[OPTIONS]\nenable: 1\n")
        for one in self.machines:
            self.switches.plug(one.machine, DEVICES)
        for one in self.members:
            self.install(one)
            self.add_node(one)
            one.run("dpkg -i --no-triggers ./*.deb")
        alpha.run("duet-proxmox setup --yes --network=" + self.network())
        # arbiter= is the choice of --witness=none.  While a host is replaced,
        # the cluster has three votes, and the setup would ask for a witness.
        for one in self.members:
            one.run("printf '%%s\\n' dead=%d proxy-timeout=%d arbiter=client "
                    ">> /etc/duet/pair.conf; sync /etc/duet/pair.conf"
                    % (dead_ms, dead_ms))
            self.start_services(one)
        for one in self.machines:
            threading.Thread(target=self.pvestatd, args=(one,),
                             daemon=True).start()

    def install(self, member: Member) -> None:
        """Installs Proxmox VE, and boots the host."""
        member.install(self.source)
        member.create_keys()
        self.copy_packages(member)
        self.set_addresses(member)
        self.boot(member)

    def copy_packages(self, member: Member) -> None:
        host.shell("""cp "$1"/*.deb "$2"
            dpkg-deb --fsys-tarfile "$1"/duet-proxmox_*.deb |
              tar -x -C "$2" --strip-components=3 ./usr/sbin/duet-proxmox""",
                   self.packages, member.machine.folder + "/home")

    def start_services(self, member: Member) -> None:
        """Call when the host has duet's storage plugin."""
        member.run("systemctl enable --now pve-guests && "
                   "sync /etc/systemd/system/multi-user.target.wants")
        member.has_duet = True

    def reinstall(self, member: Member, name: str, number: int) -> None:
        """The host is off.  It boots without duet."""
        member.erase(name)
        member.number = number
        self.install(member)

    def add_node(self, member: Member) -> None:
        """The effect of "pvecm add", also for a reinstalled host."""
        folder = "%s/nodes/%s" % (self.folder, member)
        os.makedirs(folder + "/qemu-server", exist_ok=True)
        replace_file(folder + "/ssh_known_hosts",
                     "%s %s\n" % (member, member.host_key()))
        self.nodes = [one for one in self.nodes if one is not member] + [member]
        self.publish_members()

    def remove_node(self, member: Member) -> None:
        """The effect of "pvecm delnode"."""
        self.nodes = [one for one in self.nodes if one is not member]
        self.publish_members()

    def replace(self, old: Member, new: Member) -> None:
        """From now on, the test regards NEW as a host of the pair."""
        self.members[self.members.index(old)] = new
        self.spares[self.spares.index(new)] = old
        new.peer, old.peer.peer = old.peer, new
        old.has_duet = new.is_retired = False
        old.is_retired = True

    def free_names(self) -> List[str]:
        return sorted(set(NAMES) - {one.name for one in self.nodes})

    def free_numbers(self) -> List[int]:
        return sorted(set(NUMBERS) - {one.number for one in self.machines
                                      if one.runs() or one in self.nodes})

    def set_addresses(self, member: Member) -> None:
        host.shell("""for device in eth0 eth1 eth2; do
              ip -n "$1" addr flush dev $device
            done
            ip -n "$1" addr add "$2/24" dev eth0
            ip -n "$1" addr add "$3/29" dev eth1
            ip -n "$1" addr add "203.0.113.$4/24" dev eth2""",
                   member.machine.network, member.address(),
                   self.address_of(member), str(member.number))
        self.switches.forget_neighbours()

    def network(self) -> str:
        return "198.51.100.%d/29" % (8 * self.subnet)

    def address_of(self, member: Member, subnet: Optional[int] = None) -> str:
        """Returns the address on eth1, by default in the newest subnet."""
        first = 8 * (self.subnet if subnet is None else subnet)
        return "198.51.100.%d" % (first + member.number)

    def change_addresses(self, action: str, subnet: int) -> None:
        for one in self.members:
            host.shell('ip -n "$1" addr "$2" "$3/29" dev eth1',
                       one.machine.network, action,
                       self.address_of(one, subnet))

    def add_subnet(self) -> None:
        self.subnet = (self.subnet + 1) % 32
        self.change_addresses("add", self.subnet)

    def remove_subnet(self, subnet: int) -> None:
        self.change_addresses("del", subnet)

    def pvestatd(self, member: Member) -> None:
        while not self.error:
            time.sleep(POLL_SECONDS)
            try:
                member.poll()
            except Exception as error:
                self.error = "pvestatd: %s" % error

    def up(self) -> List[Member]:
        return [one for one in self.members if one.is_up]

    def used_machines(self) -> List[Member]:
        return [one for one in self.machines if one.machine.process]

    def is_connected(self) -> bool:
        return len(self.up()) >= 2 and not self.is_link_cut

    def publish_members(self) -> None:
        states = {one.name: "online" if one.is_up else "unknown"
                  for one in self.nodes}
        replace_file(self.folder + "/members", "".join(
            "%s %s\n" % (one, one.address()) for one in self.nodes))
        replace_file(self.folder + "/ha/manager_status", json.dumps({
            "node_status": states, "service_status": {},
            "timestamp": int(time.time())}))

    def expire_locks(self) -> None:
        """The cluster file system frees the locks of a dead host after two
        minutes.  Call while no step or command runs."""
        for path in glob.glob(self.folder + "/priv/lock/*/"):
            with contextlib.suppress(FileNotFoundError):
                os.rmdir(path)

    def config_of(self, member: Member, vmid: int) -> str:
        return "%s/nodes/%s/qemu-server/%d.conf" % (self.folder, member, vmid)

    def set_link(self, is_cut: bool) -> None:
        """The cluster's network drops only the packets of duet."""
        self.is_link_cut = is_cut
        for one in self.members:
            host.shell("""for ports in 7100-8099 10809-11808; do
                for end in sport dport; do
                  ip -n "$1" rule "$2" ipproto tcp $end $ports blackhole
                done; done""", one.machine.network, "add" if is_cut else "del")
        self.pull_cable(self.is_cable_out)

    def pull_cable(self, is_out: bool) -> None:
        self.is_cable_out = is_out
        for one in self.up():
            self.update_cable(one)

    def update_cable(self, member: Member) -> None:
        is_down = self.is_link_cut or self.is_cable_out
        member.set_cable("eth1", "down" if is_down else "up")

    def leave(self, member: Member) -> None:
        """Ends the polls of pvestatd.  Call before the host goes down."""
        with member.polling:
            member.is_up = False

    def join(self, member: Member) -> None:
        with member.polling:
            member.is_up = True
            self.publish_members()

    def disconnect(self, member: Member) -> None:
        for device in reversed(DEVICES):
            member.set_cable(device, "down")
        self.switches.forget_neighbours()

    def connect(self, member: Member) -> None:
        for device in "eth2", "eth0":
            member.set_cable(device, "up")
        self.update_cable(member)

    def switch_off(self, *members: Member) -> None:
        """The other host gets no last packet from these hosts."""
        for one in members:
            one.freeze()
        for one in members:
            self.disconnect(one)
        host.cut_power(*(one.machine for one in members))
        for one in members:
            one.thaw()
        self.publish_members()

    def shut_down(self, member: Member) -> None:
        assert member.machine.process
        process = member.machine.process
        member.run("systemctl --no-block poweroff", check=False)
        wait_for(lambda: "" if process.poll() is not None
                 else "the shutdown of %s does not end" % member)
        self.disconnect(member)
        self.publish_members()

    def boot(self, member: Member) -> None:
        self.connect(member)
        member.machine.boot()
        wait_for(lambda: "" if not member.has_duet or os.path.exists(
            member.machine.path("/run/pve-guests"))
            else "the boot of %s does not end" % member)
        self.join(member)

    def save_logs(self, folder: str, history: List[str]) -> None:
        replace_file(folder + "/steps", "\n".join(history) + "\n")
        with contextlib.suppress(FileNotFoundError):
            shutil.copy(self.folder + "/../command.log", folder)
        for one in self.used_machines():
            prefix = "%s/%s" % (folder, os.path.basename(one.machine.folder))
            with open(prefix + ".status", "w") as file, \
                    contextlib.suppress(AssertionError):
                file.write(one.label() + "\n")
                file.write("" if not one.runs() else one.machine.run(
                    """tail -n 99 /etc/pve/duet* /etc/duet/pair.{conf,json,*ing}
                    df /var/lib/duet
                    ls -ls /var/lib/duet /var/lib/duetproxy /etc/duet
                    systemctl list-jobs; ps -e --forest -o pid,stat,args
                    duetctl list
                    for conf in /etc/duet/*-*.conf; do
                      volume=$(basename "$conf" .conf)
                      echo "== $volume"
                      duetctl status "$volume"
                      duetctl snapshot list "$volume"
                    done""", check=False).stdout)
            with open(prefix + ".journal", "w") as file:
                file.write(one.journal())
