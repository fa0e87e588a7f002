# SPDX-License-Identifier: BSD-3-Clause
"""The model of a disk's content: what a guest may read from each block.

Each write has a stamp, a number that is larger than that of all earlier writes.
A block contains its stamp and its own number.  The stamp of zeros is 0."""
import itertools
import struct
from typing import Dict, FrozenSet, Optional

from rules import Broken

BLOCK = 4096
ZEROS = frozenset({0})
Stamps = Dict[int, FrozenSet[int]]      # a missing block has ZEROS
stamps = itertools.count(1)


def data_of(block: int, stamp: int) -> bytes:
    return struct.pack("<QQ", stamp, block if stamp else 0) * (BLOCK // 16)


class Content:
    def __init__(self, initial: Optional[Stamps] = None) -> None:
        self.readable = dict(initial or {})     # while the guest runs
        self.durable = dict(self.readable)      # after the guest has crashed
        # While the guest's host is isolated: what the other copy may contain.
        self.replicated: Optional[Stamps] = None

    def begin_write(self, blocks: range, stamp: int) -> None:
        """A write that is in flight, or has failed, may have taken effect."""
        for view in self.readable, self.durable, self.replicated:
            if view is not None:
                for block in blocks:
                    view[block] = view.get(block, ZEROS) | {stamp}

    def end_write(self, blocks: range, stamp: int) -> None:
        self.readable.update((block, frozenset({stamp})) for block in blocks)

    def end_flush(self) -> None:
        self.durable = dict(self.readable)

    def crash(self) -> None:
        self.readable = dict(self.durable)

    def isolate(self) -> None:
        self.replicated = dict(self.durable)

    def lose_isolated_writes(self) -> None:
        """The only permitted loss of flushed data: the guest is recovered on
        the other host, after its own host was isolated and fenced."""
        if self.replicated is not None:
            self.durable, self.replicated = self.replicated, None
            self.crash()

    def check(self, blocks: range, data: bytes) -> None:
        """Checks the result of a read.  Later reads must return the same."""
        for number, block in enumerate(blocks):
            found = data[number * BLOCK:(number + 1) * BLOCK]
            stamp, = struct.unpack_from("<Q", found)
            allowed = self.readable.get(block, ZEROS)
            if found != data_of(block, stamp):
                raise Broken("wrong data: block %d has bytes that no guest has "
                             "written there: %s" % (block, found[:16].hex()))
            if stamp not in allowed:
                raise Broken("wrong data: block %d has write %d instead of %s"
                             % (block, stamp, sorted(allowed)))
            self.readable[block] = frozenset({stamp})
