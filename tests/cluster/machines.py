# SPDX-License-Identifier: BSD-3-Clause
"""The hosts of the cluster, and the faults of their power, network and pool."""
import contextlib
import errno
import fcntl
import glob
import os
import re
import signal
import struct
import subprocess
import tempfile
from typing import Iterator, List, Set

import disks
import host
from content import BLOCK
from network import Network
from rules import PATIENCE, Broken

NAMES = ["alpha", "beta", "gamma", "delta"]
POOL_MIB = 256
FIBMAP = 1                      # the ioctl that finds a file's block on disk
FILLER = "filler"


class Command:
    """A command line that runs on a host, in a process group of its own."""

    def __init__(self, machine: host.Host, line: str) -> None:
        self.title = "%s# %s" % (machine.name, line)
        self.log = tempfile.TemporaryFile("w+", errors="replace")
        self.process = subprocess.Popen(
            machine.inside("bash", "-c", line), stdin=subprocess.DEVNULL,
            stdout=self.log, stderr=self.log, start_new_session=True)

    def runs(self) -> bool:
        return self.process.poll() is None

    def output(self) -> str:
        return os.pread(self.log.fileno(), 1 << 20, 0).decode(errors="replace")

    def succeeds(self) -> bool:
        try:
            return self.process.wait(2 * PATIENCE) == 0
        except subprocess.TimeoutExpired:
            raise Broken("%s hangs: %s" % (self.title, self.output())) from None

    def must_succeed(self) -> str:
        if not self.succeeds():
            raise Broken("%s fails: %s" % (self.title, self.output()[-1500:]))
        return self.output()

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


class Machine:
    def __init__(self, name: str, folder: str, network: Network) -> None:
        self.name = name
        self.host = host.Host(name, folder, POOL_MIB)
        self.disks = disks.disks_of(self.host.folder)
        self.pool = self.disks[1]
        self.is_on = self.is_connected = False
        self.network = network
        network.plug(self.host, ["eth0"])
        number = len(network.machines)
        self.port = "eth0-%d" % number      # of the switch
        host.shell('ip -n "$1" addr add "192.0.2.$2/24" dev eth0',
                   self.host.network, str(number))
        self.host.set_link("up")
        self.host.prepare("trust")
        with self.pool.unmounted():
            self.pool.start_tool()

    def __str__(self) -> str:
        return self.name

    def is_up(self) -> bool:
        return self.is_on and self.is_connected

    def start(self, line: str) -> Command:
        return Command(self.host, line)

    def run(self, line: str) -> str:
        return self.start(line).must_succeed()

    def install(self, packages: str) -> None:
        host.shell('rm -f "$2"/*.deb; cp "$1"/*.deb "$2"; '
                   'rm "$2"/duet-proxmox_*', packages,
                   self.host.folder + "/home")
        self.run("dpkg -i --no-triggers --force-unsafe-io ./*.deb")
        self.host.sync_disks()

    def replace_etcd(self, program: str) -> None:
        """The host must be off."""
        host.shell('install -D "$1" "$2/upper/usr/bin/etcd"', program,
                   self.host.folder)

    def placement(self, volume: str) -> Set[str]:
        """Returns the hosts of VOLUME, as far as this host has followed."""
        conf = disks.read("%s/conf/%s.conf" % (self.host.folder, volume))
        found = re.search(r"^placement=(.*)/", conf, re.MULTILINE)
        return set(found.group(1).split(",")) if found else set()

    def socket(self, volume: str) -> str:
        return self.host.path("/run/duetproxy/%s.sock" % volume)

    # ------------------------------------------------------ power and network

    def set_network(self, is_connected: bool) -> None:
        """The host gets no error for the packets that the switch drops."""
        self.is_connected = is_connected
        host.shell('ip -n "$1" link set "$2" $3', self.network.name, self.port,
                   "master eth0" if is_connected else "nomaster")

    def boot(self) -> None:
        self.set_network(True)
        self.host.boot()
        self.is_on = True

    def freeze(self, is_frozen: bool) -> None:
        with open(self.host.cgroup + "/cgroup.freeze", "w") as file:
            file.write("%d" % is_frozen)

    def back_up(self) -> None:
        """Saves both disks, as a hypervisor does while the host runs."""
        self.freeze(True)
        self.host.sync_disks()
        with self.frozen_disks():
            for disk in self.disks:
                disks.run("cp", "--sparse=always", disk.image,
                          disk.path + ".backup")
        self.freeze(False)

    @contextlib.contextmanager
    def frozen_disks(self) -> Iterator[None]:
        with contextlib.ExitStack() as frozen:
            for disk in self.disks:
                disks.run("fsfreeze", "--freeze", disk.path)
                frozen.callback(disks.run, "fsfreeze", "--unfreeze", disk.path)
            yield

    def restore(self) -> None:
        """The host must be off."""
        for disk in self.disks:
            with disk.unmounted():
                disks.run("cp", "--sparse=always", disk.path + ".backup",
                          disk.image)
            os.remove(disk.path + ".backup")

    # --------------------------------------------------------------- the pool

    def files(self) -> List[str]:
        return sorted(set(os.listdir(self.pool.path)) - {"lost+found", FILLER})

    def has_file(self, pattern: str) -> bool:
        return bool(glob.glob("%s/%s" % (self.pool.path, pattern)))

    def data_file(self, volume: str) -> str:
        return "%s/%s.img" % (self.pool.path, volume)

    def spoil(self, volume: str, block: int) -> None:
        """The block of this host's copy is unreadable until it is written."""
        with open(self.data_file(volume), "rb") as file:
            os.fsync(file.fileno())
            place, = struct.unpack(
                "i", fcntl.ioctl(file, FIBMAP, struct.pack("i", block)))
            assert place > 0, "%s has a hole there" % file.name
            self.pool.tell_tool("bad %d" % (place * BLOCK))
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def fill_pool(self, free_bytes: int) -> None:
        disks.run("sync", "--file-system", self.pool.path)
        room = os.statvfs(self.pool.path)
        with open("%s/%s" % (self.pool.path, FILLER), "wb") as file:
            os.posix_fallocate(file.fileno(), 0,
                               room.f_bavail * room.f_frsize - free_bytes)

    def make_room(self) -> None:
        os.remove("%s/%s" % (self.pool.path, FILLER))
        disks.run("sync", "--file-system", self.pool.path)

    def make_read_only(self) -> None:
        """Lasts until the next power cut.  If a node has a file open, only an
        error of the file system has this effect."""
        host.shell('mount -o remount,ro "$1" 2> /dev/null || '
                   'mount -o remount,errors=remount-ro,abort "$1"',
                   self.pool.path)

    def stored_blocks(self) -> Iterator[bytes]:
        """Yields the readable blocks of all files, whatever their names are."""
        for folder, _, names in os.walk(self.pool.path):
            for name in set(names) - {FILLER}:
                with contextlib.suppress(FileNotFoundError):
                    yield from readable_blocks(os.path.join(folder, name))


def readable_blocks(path: str) -> Iterator[bytes]:
    with open(path, "rb", buffering=0) as file:
        offset = 0
        while True:
            try:
                offset = file.seek(offset, os.SEEK_DATA)
                yield file.read(BLOCK)
            except OSError as error:
                if error.errno == errno.ENXIO:      # the end of the file
                    return
                if error.errno != errno.EIO:
                    raise
            offset += BLOCK


def cut_power(*machines: Machine) -> None:
    """All stop at the same moment, and send no last packet."""
    for one in machines:
        one.freeze(True)
    for one in machines:
        one.set_network(False)
        one.is_on = False
    host.cut_power(*(one.host for one in machines))
    for one in machines:
        one.freeze(False)
