# SPDX-License-Identifier: BSD-3-Clause
"""The model of a volume and its snapshots, and the guest that writes to it.  A
guest's host keeps its power, so the model knows the content of each block."""
import contextlib
import random
import struct
import threading
from typing import Dict, Iterator, List, Optional, Set, Tuple

import nbd

from content import BLOCK, data_of, stamps
from machines import Machine
from rules import PATIENCE, Background, Broken, wait_for

MIB = 1 << 20
PER_MIB = MIB // BLOCK
PAUSE = 0.15                    # seconds between a guest's writes
GARBAGE = -1                    # the stamp of bytes that no guest wrote there

State = List[int]               # the stamp of each block
Block = Tuple[int, int]         # stamp and number, as data_of() stores them


def stamps_in(data: bytes, first: int = 0) -> State:
    found = []
    for number, offset in enumerate(range(0, len(data), BLOCK), first):
        stamp, = struct.unpack_from("<Q", data, offset)
        is_valid = data[offset:offset + BLOCK] == data_of(number, stamp)
        found.append(stamp if is_valid else GARBAGE)
    return found


def blocks_of(state: State) -> Set[Block]:
    return {(stamp, number) for number, stamp in enumerate(state) if stamp}


def difference(found: State, wanted: State) -> str:
    if len(found) != len(wanted):
        return "%d blocks instead of %d" % (len(found), len(wanted))
    wrong = [one for one in range(len(found)) if found[one] != wanted[one]]
    return "" if not wrong else \
        "%d wrong blocks; block %d has write %d instead of %d" % (
            len(wrong), wrong[0], found[wrong[0]], wanted[wrong[0]])


@contextlib.contextmanager
def connection(at: Machine, volume: str, export: str = "") -> Iterator[nbd.NBD]:
    """A proxy cannot see the end of a process outside its host, so the
    connection ends with a request."""
    disk = nbd.NBD()
    disk.set_export_name(export)
    try:
        disk.connect_unix(at.socket(volume))
        yield disk
        disk.shutdown()
    except nbd.Error as error:
        raise Broken("a client of %s %s on %s gets an error: %s"
                     % (volume, export, at, error)) from None


class Volume:
    def __init__(self, name: str, mib: int) -> None:
        self.name = name
        self.state: State = [0] * (mib * PER_MIB)
        self.snapshots: Dict[str, State] = {}
        self.guest: Optional[Guest] = None
        # What the volume may contain instead, after a command has failed.
        self.other_state: Optional[State] = None
        self.other_size = 0     # in blocks
        # Flushed writes to a restored copy.
        self.diverged: Set[Block] = set()
        # True if the round's faults allow duet to keep a copy, and to report
        # it, instead of serving its snapshots, or even its blocks.
        self.may_keep_snapshots = self.may_keep_blocks = False

    def __str__(self) -> str:
        return self.name

    def mib(self) -> int:
        return len(self.state) // PER_MIB

    def wanted(self) -> Dict[str, Set[Block]]:
        """Returns all content that nobody has overwritten or deleted."""
        own = blocks_of(self.state)
        if self.other_state is not None:
            own &= blocks_of(self.other_state)
        return {self.name: own | self.diverged,
                **{"%s@%s" % (name, self): blocks_of(state)
                   for name, state in self.snapshots.items()}}

    def write(self, disk: nbd.NBD, first: int, count: int) -> None:
        stamp = next(stamps)
        disk.pwrite(b"".join(data_of(one, stamp)
                             for one in range(first, first + count)),
                    first * BLOCK)
        self.state[first:first + count] = [stamp] * count

    def fill(self, at: Machine, first_mib: int = 0) -> None:
        def work() -> None:
            with connection(at, self.name) as disk:
                for mib in range(first_mib, self.mib()):
                    self.write(disk, mib * PER_MIB, PER_MIB)
                disk.flush()

        Background(work).result("a write to %s on %s" % (self, at))

    def read(self, at: Machine, export: str = "") -> State:
        def work() -> State:
            with connection(at, self.name, export) as disk:
                return stamps_in(b"".join(
                    disk.pread(MIB, one)
                    for one in range(0, disk.get_size(), MIB)))

        return list(Background(work).result(
            "a read of %s %s on %s" % (self, export, at)))

    def check_content(self, at: Machine) -> None:
        found = self.read(at)
        if found == self.other_state:
            self.state = found
        if len(found) == self.other_size:
            self.state += [0] * (self.other_size - len(self.state))
        self.other_state = None
        if text := difference(found, self.state):
            raise Broken("%s on %s has %s" % (self, at, text))

    def check_snapshots(self, at: Machine) -> None:
        for name, state in self.snapshots.items():
            if text := difference(self.read(at, "snapshot/" + name), state):
                raise Broken("%s@%s on %s has %s" % (name, self, at, text))

    def start_guest(self, at: Machine, seed: int, avoided: int = -1) -> None:
        self.guest = Guest(self, at, seed, avoided)
        self.guest.wait_for_writes()

    def stop_guest(self) -> None:
        if self.guest:
            self.guest.stop()
            self.guest = None


class Guest:
    """Reads, writes and flushes, and must never get an error.  It does not use
    the MiB that has the block AVOIDED."""

    def __init__(self, volume: Volume, at: Machine, seed: int,
                 avoided: int) -> None:
        self.volume, self.at, self.avoided = volume, at, avoided
        self.title = "the guest of %s on %s" % (volume, at)
        self.random = random.Random(seed)
        self.mibs = sorted(set(range(volume.mib())) - {avoided // PER_MIB})
        self.writes = 0
        self.busy = threading.Lock()
        self.stopping = threading.Event()
        self.job = Background(self.run)

    def one_round(self, disk: nbd.NBD) -> None:
        count = self.random.randint(1, 8)
        first = self.random.choice(self.mibs) * PER_MIB \
            + self.random.randint(0, PER_MIB - count)
        found = stamps_in(disk.pread(count * BLOCK, first * BLOCK), first)
        if text := difference(found, self.volume.state[first:first + count]):
            raise Broken("%s reads from block %d on: %s"
                         % (self.title, first, text))
        self.volume.write(disk, first, count)
        if self.random.random() < 0.5:
            disk.flush()
        self.writes += 1

    def run(self) -> None:
        with connection(self.at, self.volume.name) as disk:
            while not self.stopping.wait(PAUSE):
                with self.busy:
                    self.one_round(disk)
            disk.flush()

    def check(self) -> None:
        if self.job.ends_within(0):
            self.job.result()

    def wait_for_writes(self, count: int = 3) -> None:
        goal = self.writes + count

        def problem() -> str:
            self.check()
            return "" if self.writes >= goal else self.title + " waits"

        wait_for(problem, PAUSE)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        if not self.busy.acquire(timeout=PATIENCE):
            raise Broken(self.title + " waits")
        try:
            yield
        finally:
            self.busy.release()

    def stop(self) -> None:
        self.stopping.set()
        self.job.result(self.title)
