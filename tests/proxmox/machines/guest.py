# SPDX-License-Identifier: BSD-3-Clause
"""Checks the output of guest.s: each read returns the last completed write,
also on another host and after a power cut."""
import contextlib
import copy
import glob
import re
from typing import Dict, Iterator, Set

import disks
from datacenter import Datacenter, Node, wait_until

BLOCKS = 4
ZERO = "00000000"
WRITE = re.compile(r"(\w{8}) (\w{8}) (\w{8}) (ok)?")
# The numbers that each block may contain.  Other blocks contain zeros.
Content = Dict[str, Set[str]]


class Guest:
    def __init__(self, center: Datacenter, vmid: int) -> None:
        self.center, self.vmid, self.disk_count = center, vmid, 1
        self.content: Content = {}
        self.history: Content = {}      # see copied()
        self.lines = self.writes = self.boots = 0
        self.log = "%s/.guests/%d" % (center.pve, vmid)
        open(self.log, "w").close()

    def config_file(self) -> str:
        return glob.glob("%s/nodes/*/qemu-server/%d.conf"
                         % (self.center.pve, self.vmid))[0]

    def node(self) -> Node:
        return self.center.nodes[self.config_file().split("/")[-3]]

    def volume(self, drive: str) -> str:
        """Returns duet's name for the disk at DRIVE, such as virtio0."""
        found = re.findall(r"(?m)^%s: duet:([^,\n]+)" % drive,
                           disks.read(self.config_file()))
        return ".".join(reversed(found[0].split("/")))

    def qm(self, command: str, options: str = "", accept: str = "") -> str:
        return self.node().task("qm %s %d %s" % (command, self.vmid, options),
                                accept)

    def use_second_disk(self) -> None:
        """The BIOS offers only the disks in the boot order."""
        self.qm("set", "--boot 'order=virtio0;virtio1'")
        self.disk_count = 2

    def check_line(self, line: str) -> None:
        assert line != "error", "guest %d has seen an error" % self.vmid
        self.boots += line == "boot"
        if write := WRITE.match(line):
            place, old, new, is_complete = write.groups()
            expected = self.content.get(place, {ZERO})
            assert old in expected, "guest %d has read %s at %s, not %s" % (
                self.vmid, old, place, " or ".join(expected))
            self.content[place] = {new} if is_complete else {old, new}
            self.history.setdefault(place, set()).update((old, new))
            self.writes += bool(is_complete)

    def check(self) -> int:
        """Checks the new lines.  Returns the number of completed writes."""
        with open(self.log) as file:
            lines = file.read().split("\n")[:-1]
        for line in lines[self.lines:]:
            self.check_line(line)
        self.lines = len(lines)
        return self.writes

    def check_stopped(self) -> None:
        """The guest may have stopped in the middle of a line."""
        with open(self.log, "a") as file:
            file.write("\n")
        self.check()

    def stop(self) -> None:
        self.qm("stop")
        self.check_stopped()

    def start(self, accept: str = "") -> None:
        self.qm("start", accept=accept)
        verify(self)

    def destroy(self) -> None:
        self.stop()
        self.qm("destroy", "--purge")

    def expect(self, content: Content) -> None:
        """The disks of the stopped guest were replaced."""
        self.check_stopped()
        self.content = copy.deepcopy(content)

    @contextlib.contextmanager
    def copied(self) -> Iterator[Content]:
        """Yields what a copy may contain that is made meanwhile."""
        self.check()
        self.history = copy.deepcopy(self.content)
        yield self.history
        verify(self)
        self.history = {}
        verify(self)        # the disks must differ from the copy


def create(center: Datacenter, node: Node, vmid: int, options: str = "",
           image: str = "/root/guest.img", accept: str = "") -> Guest:
    """guest.s sends no flushes, so QEMU must make each write durable.  With
    SCSI, the BIOS would report the notice of a new size as an error."""
    guest = Guest(center, vmid)
    node.task("qm create %d --kvm 0 --cpu qemu64 --memory 16 --vga none "
              "--tablet 0 --boot order=virtio0 "
              "--virtio0 duet:0,import-from=%s,cache=directsync,rerror=report,"
              "werror=report %s" % (vmid, image, options), accept)
    return guest


def verify(*guests: Guest) -> None:
    """Waits until the GUESTS have read and written all their blocks again."""
    goals = [one.check() + BLOCKS * one.disk_count for one in guests]
    for one, goal in zip(guests, goals):
        wait_until("guest %d writes" % one.vmid, lambda: one.check() > goal)
        assert len(one.content) == BLOCKS * one.disk_count, \
            "guest %d does not see %d disks" % (one.vmid, one.disk_count)
