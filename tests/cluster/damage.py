# SPDX-License-Identifier: BSD-3-Clause
"""Rounds in which a disk returns wrong bytes.  Each round damages one host, so
the other copy is good, and ends with a repair.  A power cut comes only before
the damage, because it takes the checksums of the blocks in use away."""
import contextlib
import glob
import os
import subprocess
from typing import Iterable, List, Tuple

import checks
import rounds
from actions import User
from content import BLOCK
from machines import Machine
from rules import Broken
from scene import Scene
from volumes import (GARBAGE, PER_MIB, Volume, blocks_of, difference,
                     stamps_in)

PIECE = 64 << 10                # the journal of a snapshot's file has this size


def wait_until_covered(scene: Scene, volume: Volume, at: Machine) -> None:
    def problem() -> str:
        found = scene.status(at, volume).get("checksums", {})
        return "" if found.get("on") and found["uncovered_bytes"] == 0 \
            else "the checksums of %s on %s: %s" % (volume, at, found)

    scene.wait_for(problem, 0.5)


def count_errors(scene: Scene, volume: Volume, at: Machine) -> int:
    found = scene.status(at, volume)["checksums"]
    return int(found["repaired_blocks"] + found["wrong_pieces"])


def flip_bit(path: str, offset: int, bit: int) -> None:
    """The file keeps its time.  Nothing may write to the block meanwhile."""
    with open(path, "r+b", buffering=0) as file:
        before = os.fstat(file.fileno())
        byte, = os.pread(file.fileno(), 1, offset)
        os.pwrite(file.fileno(), bytes([byte ^ 1 << bit]), offset)
        os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def flip_bits(scene: Scene, volume: Volume, at: Machine,
              places: Iterable[Tuple[str, int]]) -> None:
    """Damages some of the PLACES, which are blocks of files."""
    with volume.guest.paused() if volume.guest else contextlib.nullcontext():
        found = list(places)
        count = min(len(found), scene.random.randint(1, 6))
        for path, block in scene.random.sample(found, count):
            bit = scene.random.randrange(8 * BLOCK)
            if scene.flips_bits:
                scene.log("FAULT: block %d of %s is wrong" % (block, path))
                scene.damaged.add(at)
                scene.count("wrong block")
                flip_bit(path, block * BLOCK + bit // 8, bit % 8)


def written_blocks(path: str, first: int = 0) -> Iterable[Tuple[str, int]]:
    """Yields the blocks with a guest's data.  Block FIRST is the volume's 0."""
    with open(path, "rb") as file:
        found = stamps_in(file.read()[first * BLOCK:])
    for stamp, number in sorted(blocks_of(found)):
        if stamp != GARBAGE:
            yield path, first + number


def damage_data(scene: Scene, volume: Volume, at: Machine,
                mib: int = -1) -> None:
    """Damages only the given MiB, if there is one."""
    wait_until_covered(scene, volume, at)
    flip_bits(scene, volume, at,
              (one for one in written_blocks(at.data_file(volume.name))
               if mib in (-1, one[1] // PER_MIB)))


def verify(scene: Scene, volume: Volume, at: Machine) -> None:
    """Waits for the comparison that precedes the deletion of a spare copy."""
    def problem() -> str:
        command = scene.start(at, "duetctl verify %s" % volume)
        if not command.succeeds() and "running already" in command.output():
            return "another comparison of %s runs" % volume
        command.must_succeed()
        return ""

    scene.wait_for(problem, 1)


def repair(scene: Scene, volume: Volume) -> None:
    """Guests have read on the way.  Only a damaged disk may have errors."""
    scene.stop_guests()
    at = scene.any_host()
    volume.check_content(at)
    at.run("duetctl wait insync %s --timeout=150" % volume)
    verify(scene, volume, at)
    for one in scene.hosts_of(volume, at):
        if count_errors(scene, volume, one) and one not in scene.damaged:
            raise Broken("%s reports checksum errors of %s" % (one, volume))


def silent_damage(scene: Scene, volume: Volume) -> None:
    """The guest does not overwrite the damage, so health must name the disk."""
    damaged = rounds.roles(scene, volume)[0]
    mib = scene.random.choice([number for number in range(volume.mib())
                               if volume.state[number * PER_MIB]])
    scene.start_guest(volume, scene.any_host(), mib * PER_MIB)
    damage_data(scene, volume, damaged, mib)
    repair(scene, volume)
    health = damaged.run("duetctl health || true")
    if scene.flips_bits and "pool default on %s" % damaged not in health:
        raise Broken("health does not name the disk: " + health)


def damage_after_power_cut(scene: Scene, volume: Volume) -> None:
    """Torn writes are no errors, and the checksums come back."""
    victim = rounds.roles(scene, volume)[0]
    at = scene.any_host(victim)
    scene.start_guest(volume, at)
    scene.pause(5)
    rounds.power_off(scene, victim)
    volume.may_keep_snapshots = True
    scene.pause(3)
    rounds.bring_back(scene)
    checks.wait_until_healthy(scene)
    damage_data(scene, volume, scene.choose(scene.hosts_of(volume, at)))
    assert volume.guest
    volume.guest.wait_for_writes(30)
    repair(scene, volume)


def damage_during_move(scene: Scene, volume: Volume) -> None:
    """The copy that stays serves alone for a moment.  So the guest avoids the
    damage there."""
    source, keeper, target, _ = rounds.roles(scene, volume)
    damaged = scene.choose([source, source, keeper])
    mib = scene.random.randrange(volume.mib()) if damaged is keeper else -1
    scene.start_guest(volume, scene.any_host(), mib * PER_MIB)
    damage_data(scene, volume, damaged, mib)
    rounds.must_move(scene, volume, source, target)
    volume.may_keep_snapshots = True
    repair(scene, volume)


def damage_during_rebuild(scene: Scene, volume: Volume) -> None:
    """The new copy is damaged as soon as it has data."""
    lost, source, _, _ = rounds.roles(scene, volume)
    scene.start_guest(volume, scene.any_host(lost))
    rounds.power_off(scene, lost)
    volume.may_keep_snapshots = True
    target = rounds.wait_for_rebuild(scene, volume, source, lost)
    scene.wait_for(lambda: "" if any(written_blocks(target.data_file(
        volume.name))) else "%s gets no data" % target, 0.2)
    damage_data(scene, volume, target)
    rounds.wait_for_resync(scene, volume, source)
    rounds.bring_back(scene)
    repair(scene, volume)


def check_backup(scene: Scene, volume: Volume, name: str, at: Machine) -> None:
    scene.run(at, "rm -f /tmp/backup.*; duetctl backup %s /tmp/backup.qcow2 %s"
              % (name, volume))
    raw = at.host.path("/tmp/backup.raw")
    subprocess.run(["qemu-img", "convert", "-f", "qcow2",
                    at.host.path("/tmp/backup.qcow2"), raw], check=True)
    with open(raw, "rb") as file:
        if text := difference(stamps_in(file.read()), volume.snapshots[name]):
            raise Broken("the backup of %s@%s has %s" % (name, volume, text))


def damage_during_backup(scene: Scene, volume: Volume) -> None:
    """The data and the old content are damaged.  No verify reads old content,
    so the snapshots are deleted afterwards."""
    damaged = rounds.roles(scene, volume)[0]
    at = scene.any_host()
    user = User(scene, volume, at)
    scene.start_guest(volume, at)
    user.snapshot()
    assert volume.guest
    volume.guest.wait_for_writes(15)
    flip_bits(scene, volume, damaged, (
        one for path in sorted(glob.glob(
            damaged.data_file(volume.name) + ".snapshots/*.old"))
        for one in written_blocks(path, PIECE // BLOCK)))
    damage_data(scene, volume, damaged)
    while volume.snapshots:
        for name in sorted(volume.snapshots):
            check_backup(scene, volume, name, at)
        user.delete_snapshot()
    repair(scene, volume)


ROUNDS: List[rounds.Round] = [
    silent_damage, damage_after_power_cut, damage_during_move,
    damage_during_rebuild, damage_during_backup]
