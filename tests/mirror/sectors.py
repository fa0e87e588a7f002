# SPDX-License-Identifier: BSD-3-Clause
"""Steps: one sector of the mirror's disk becomes unreadable.  It may cost the
64 KiB around it, and only in the states that share that block.  Each step has
a volume of its own, with three held states."""
import fcntl
import glob
import os
import struct
import subprocess

from sites import MIB, connect, duetctl

import nbd

import disks
from disasters import UNDO, Sequence
from world import DIFFERENT, World

BLOCK, PIECE, SIZE = 4096, 64 << 10, 4 * MIB
FIBMAP = 1


class Scene(Sequence):
    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.name = next(self.new_names)
        self.states: dict[str, bytes] = {}      # the held ones
        self.disk = disks.Disk(self.gamma.folder, "disk")
        self.copy = ""

    def prepare(self) -> None:
        if not self.disk.has_tool():
            self.world.sites.cut_power(self.gamma)
            with self.disk.unmounted():
                self.disk.start_tool()
            self.gamma.power_on()
        self.world.create(self.name, SIZE)
        self.home[self.name] = bytes(SIZE)
        for share in 0.9, 0.4, 0.4:
            self.overwrite(share)
            said = self.mirror("hold").stdout
            state, = (word for word in said.split() if word.endswith("Z"))
            self.states[state] = self.home[self.name]
        self.copy = self.last_rows()[0]["copy"]

    def mirror(self, command: str,
               check: bool = True) -> "subprocess.CompletedProcess[str]":
        return duetctl(self.gamma, "mirror %s offsite --volumes=%s"
                       % (command, self.name), check=check)

    def overwrite(self, share: float) -> None:
        """Changes this share of the pieces at the source, and runs a round."""
        content = bytearray(self.home[self.name])
        handle = connect(self.alpha, self.name)
        for at in self.random.sample(range(0, SIZE, PIECE),
                                     int(share * SIZE // PIECE)):
            content[at:at + PIECE] = self.random.randbytes(PIECE)
            handle.pwrite(content[at:at + PIECE], at)
        handle.shutdown()
        self.home[self.name] = bytes(content)
        self.world.run_round()

    def spoil(self, pattern: str, first: int, end: int) -> None:
        """Chooses a block with data from FIRST up to END, in the files of the
        data disk that match PATTERN."""
        disks.run("sync", "--file-system", self.disk.path)
        found = []
        for path in sorted(glob.glob(self.disk.path + "/" + pattern)):
            with open(path, "rb") as file:
                blocks = -(-min(end, os.path.getsize(path)) // BLOCK)
                for block in range(first // BLOCK, blocks):
                    place, = struct.unpack("i", fcntl.ioctl(
                        file, FIBMAP, struct.pack("i", block)))
                    found += [(path, block, place)] * (place > 0)
        path, block, place = self.random.choice(found)
        self.world.log("    block %d of %s" % (block, os.path.basename(path)))
        self.disk.tell_tool("bad %d" % (place * BLOCK))
        disks.run("dd", "if=" + path, "iflag=nocache", "count=0", "status=none")

    def unreadable(self, volume: str, export: str, content: bytes) -> list[int]:
        """Returns the offsets of the unreadable pieces.  Checks the others."""
        handle, found = connect(self.gamma, volume, export), []
        for at in range(0, SIZE, PIECE):
            try:
                assert handle.pread(PIECE, at) == content[at:at + PIECE], \
                    "%s %s has wrong data at %d" % (volume, export, at)
            except nbd.Error as error:
                assert error.errno == "EIO", error
                found.append(at)
        handle.shutdown()
        return found

    def check_states(self, may_cost: bool) -> dict[str, int]:
        """Returns the offset of the damage for each damaged state."""
        damage = {}
        for state, content in self.states.items():
            for at in self.unreadable(self.copy, "snapshot/" + state, content):
                assert may_cost and state not in damage, \
                    "the state %s has lost the piece at %d" % (state, at)
                damage[state] = at
        assert len({(at, self.states[state][at:at + PIECE])
                    for state, at in damage.items()}) <= 1, \
            "these states do not share one block: %s" % damage
        return damage

    def check_reports(self, damage: dict[str, int]) -> None:
        done = duetctl(self.gamma, "mirror verify offsite", check=False)
        assert (done.returncode == DIFFERENT) == bool(damage), done.stdout
        rows = {row["state"]: row for row in self.rows()}
        for state in self.states:
            ranges = [[damage[state], PIECE]] if state in damage else []
            assert rows[state]["damaged_ranges"] == ranges and \
                rows[state]["damaged"] == bool(ranges), rows[state]
        for state, at in damage.items():
            text = "64 KiB at offset %d" % at
            assert "%s is damaged: %s" % (state, text) in done.stdout, \
                done.stdout
            said = duetctl(self.gamma, "health", check=False).stdout
            assert text in " ".join(said.split()), said

    def check_promotion(self, state: str, at: int) -> None:
        """Only --force takes the state.  A return waits for a repair."""
        text = "64 KiB at offset %d" % at
        done = self.mirror("promote --state=" + state, check=False)
        assert done.returncode != 0 and text in done.stdout and \
            not self.names_at(self.gamma), done.stdout
        assert text in self.mirror("promote --force --state=" + state).stdout
        if self.random.random() < 0.5:
            self.world.reset([self.gamma])
            self.wait_until_quiet()
        assert self.unreadable(self.name, "", self.states[state]) == [at]
        done = duetctl(self.gamma, "mirror return offsite --to=alpha --yes",
                       check=False)
        assert done.returncode != 0 and text in done.stdout, done.stdout
        assert self.content_at(self.alpha) == self.home
        duetctl(self.gamma, UNDO)

    def check_newest(self) -> None:
        """The round that follows the discovery makes a whole state."""
        self.world.run_round()
        assert self.newest_state() == self.home, "the newest state differs"
        assert not self.last_rows()[0]["damaged"], "the newest state is damaged"

    def play(self, may_cost: bool) -> None:
        if self.random.random() < 0.5:
            self.world.reset([self.gamma])
        if self.random.random() < 0.3:
            self.check_reports(self.check_states(may_cost))
        self.overwrite(self.random.choice([0.1, 1]))
        damage = self.check_states(may_cost)
        self.check_reports(damage)
        self.check_newest()
        if damage:
            self.check_promotion(*self.random.choice(sorted(damage.items())))
            self.check_newest()
        # The pieces of an expired state move to the next older one.
        middle = list(self.states)[1]
        self.mirror("hold --undo --state=" + middle)
        del self.states[middle]
        self.overwrite(0.5)
        self.world.reset([self.gamma])
        self.rows()
        self.check_reports(self.check_states(may_cost))


def bad_sector(world: World, pattern: str, first: int = 0, end: int = 2 * SIZE,
               may_cost: bool = False) -> None:
    """In PATTERN, COPY stands for the name of the volume's copy."""
    scene = Scene(world)
    with world.calm():
        scene.prepare()
        scene.spoil(pattern.replace("COPY", scene.copy), first, end)
        scene.play(may_cost)
        scene.disk.tell_tool("work")
        scene.remove_guest()
        world.expect_silence()


def bad_sector_in_data(world: World) -> None:
    bad_sector(world, "COPY.img", may_cost=True)


def bad_sector_in_snapshot(world: World) -> None:
    """The first piece of a snapshot's file is its journal."""
    bad_sector(world, "COPY.img.snapshots/*.old", PIECE, may_cost=True)


def bad_sector_in_journal(world: World) -> None:
    bad_sector(world, "COPY.img.snapshots/*.old", end=PIECE)


def bad_sector_in_index(world: World) -> None:
    bad_sector(world, "COPY.img.snapshots/index")


def bad_sector_in_catalog(world: World) -> None:
    bad_sector(world, world.random.choice(["offsite.mirror/catalog.json",
                                           "offsite.mirror/sums/COPY/*"]))


STEPS = (bad_sector_in_data, bad_sector_in_snapshot, bad_sector_in_journal,
         bad_sector_in_index, bad_sector_in_catalog)
