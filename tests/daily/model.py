# SPDX-License-Identifier: BSD-3-Clause
"""What the volume, its snapshots and their lists of changes must be.

A list of changes always contains every piece whose content differs.  If the
nodes were in sync during the whole interval, the list contains only pieces that
were written, and both nodes have the same list.  Otherwise a resync may have
added pieces, but only in regions that have had data.  If a node has received a
snapshot, both nodes have the same lists before and after that snapshot.

A node that need not read the pieces of a large discard also lists pieces of
zeros that have space on its disk.
"""

import dataclasses

from image import PIECE, Image, pieces_of

REGION_PIECES = 4 * 1024 * 1024 // PIECE
LARGE_DISCARD = 16 * PIECE


@dataclasses.dataclass
class Interval:
    """The time from a snapshot to the next one, or to the present."""
    written: set[int] = dataclasses.field(default_factory=set)
    resynced: bool = False  # the nodes were not always in sync
    equal: bool = True      # both nodes must have the same list
    # A neighbour was deleted or a resync began while snapshots were being
    # received.  Timing decides whether the nodes had made their lists equal
    # before that.
    raced: bool = False


@dataclasses.dataclass(eq=False)
class Snapshot:
    name: str
    id: str
    image: Image
    released: bool = False
    single: bool = False  # one node may still have to receive it
    after: Interval = dataclasses.field(default_factory=Interval)


class Model:
    def __init__(self, size: int, may_share: bool) -> None:
        self.volume = Image(size)
        self.may_share = may_share  # the file system may have reflinks
        self.used_pieces: set[int] = set()
        self.snapshots: list[Snapshot] = []  # oldest first
        self.used_regions: set[int] = set()

    def find(self, name: str) -> Snapshot | None:
        return next((one for one in self.snapshots if one.name == name), None)

    def readable(self) -> list[Snapshot]:
        return [one for one in self.snapshots if not one.released]

    def in_used_region(self, piece: int) -> bool:
        return piece // REGION_PIECES in self.used_regions

    def since(self, older: Snapshot, newer: Snapshot | None) -> Interval:
        """Returns the sum of the intervals from OLDER to NEWER, or to now."""
        end = self.snapshots.index(newer) if newer else None
        parts = [one.after
                 for one in self.snapshots[self.snapshots.index(older):end]]
        return Interval(set().union(*(part.written for part in parts)),
                        any(part.resynced for part in parts),
                        all(part.equal for part in parts),
                        any(part.raced for part in parts))

    def _present(self) -> Interval:
        return self.snapshots[-1].after if self.snapshots else Interval()

    # ------------------------------------------------------------ the volume

    def write(self, offset: int, data: bytes) -> None:
        pieces = self.volume.write(offset, data)
        self.used_pieces |= pieces
        self.used_regions.update(piece // REGION_PIECES for piece in pieces)
        self._present().written |= pieces

    def zero(self, offset: int, length: int, left: set[int]) -> None:
        """LEFT has the pieces whose data a trim has left."""
        within = pieces_of(offset, length)
        present = self._present()
        if length >= LARGE_DISCARD and (self.may_share or not self.readable()):
            emptied = {piece for piece in self.used_pieces
                       if piece in within and piece not in self.volume.pieces}
            present.written |= emptied
            present.equal &= not emptied
        remaining = {piece: self.volume.pieces[piece] for piece in left}
        present.written |= self.volume.zero(offset, length) - left
        self.volume.pieces.update(remaining)

    def roll_back(self, target: Snapshot) -> None:
        undone = self.since(target, None)
        self._present().written |= undone.written
        self._present().resynced |= undone.resynced or target.single
        self.volume = target.image.copy()

    # ------------------------------------------------------------- snapshots

    def create(self, name: str, snapshot_id: str, in_sync: bool) -> Snapshot:
        snapshot = Snapshot(name, snapshot_id, self.volume.copy(),
                            single=not in_sync)
        self.snapshots.append(snapshot)
        if not in_sync:
            self.note_resync()
        return snapshot

    def delete(self, snapshot: Snapshot, connected: bool) -> None:
        index = self.snapshots.index(snapshot)
        if index > 0:
            older = self.snapshots[index - 1]
            newer = next(iter(self.snapshots[index + 1:]), None)
            older.after = self.since(older, newer)
            older.after.raced |= connected and not snapshot.single and any(
                one.single for one in self.snapshots)
        del self.snapshots[index]

    # ---------------------------------------------------------------- faults

    def note_resync(self, connected: bool = False) -> None:
        """CONNECTED is true if the nodes were in sync until now."""
        if connected and self.snapshots and self.snapshots[-1].single:
            self._present().raced = True
        self._present().resynced = True
        self._present().equal = False

    def note_copies_lost(self) -> None:
        """One node has lost its snapshots, or has a new disk."""
        self.note_resync()
        for snapshot in self.snapshots:
            snapshot.single = True

    def note_copies_received(self, certain: bool = True) -> None:
        """Both nodes have all snapshots.  CERTAIN is false if the single
        snapshots may have had two copies all the time."""
        for older, newer in zip(self.snapshots, self.snapshots[1:]):
            if certain and (older.single or newer.single):
                older.after.equal |= not older.after.raced
        for snapshot in self.snapshots:
            snapshot.single = snapshot.after.raced = False
