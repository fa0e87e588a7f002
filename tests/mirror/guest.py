# SPDX-License-Identifier: BSD-3-Clause
"""A guest that sends one request at a time to its disks, and verifies them.
Its history has a fingerprint of all its disks after each change.  A state at
the mirror must have the fingerprint that was current at the state's time."""
import contextlib
import dataclasses
import random
import threading
import time
import zlib

import nbd

from sites import MIB, connect

BLOCK = 4096
ZEROS = bytes(BLOCK)


class Disk:
    """The size, and the checksum of each block that is not zero."""

    def __init__(self, size):
        self.size = size
        self.blocks = {}
        self.sum = 0

    def put(self, offset, data):
        for at in range(0, len(data), BLOCK):
            number, block = (offset + at) // BLOCK, data[at:at + BLOCK]
            if number in self.blocks:
                self.sum ^= hash((number, self.blocks.pop(number)))
            if block != ZEROS:
                self.blocks[number] = zlib.crc32(block)
                self.sum ^= hash((number, self.blocks[number]))

    def has(self, offset, block):
        return self.blocks.get(offset // BLOCK) == (
            None if block == ZEROS else zlib.crc32(block))

    def copy(self):
        disk = Disk(self.size)
        disk.blocks, disk.sum = dict(self.blocks), self.sum
        return disk

    def fingerprint(self):
        return self.size, self.sum


def read_disk(handle):
    disk = Disk(handle.get_size())
    for offset in range(0, disk.size, MIB):
        data = bytes(handle.pread(MIB, offset))
        if data.count(0) != MIB:
            disk.put(offset, data)
    handle.shutdown()
    return disk


@dataclasses.dataclass
class Change:
    fingerprint: tuple
    began: float
    ended: float = float("inf")


class Guest:
    def __init__(self, names, size, machine, seed):
        self.all_names = list(names)    # with those before a rename
        self.names = list(names)
        self.disks = [Disk(size) for _ in names]
        self.machine = machine
        self.random = random.Random(seed)
        self.history = [Change(self.fingerprint(), 0, 0)]
        self.handles = {}
        self.burst = 0                  # large writes that are still to do
        self.has_lost_host = False
        self.error = None
        self.busy = threading.RLock()

    def start(self):
        threading.Thread(target=self.run, daemon=True).start()

    def fingerprint(self):
        return tuple(disk.fingerprint() for disk in self.disks)

    def had(self, fingerprint, since, until):
        """Did the disks have this content between these times?"""
        history = list(self.history)
        ends = [change.ended for change in history[1:]] + [float("inf")]
        return any(change.fingerprint == fingerprint and end >= since
                   and change.began <= until
                   for change, end in zip(history, ends))

    @contextlib.contextmanager
    def change(self):
        """The caller has changed the model, and now changes the volume."""
        self.history.append(Change(self.fingerprint(), time.time()))
        yield
        self.history[-1].ended = time.time()

    def request(self, index, send):
        """After its host has failed, the guest repeats the request."""
        while True:
            try:
                if index not in self.handles:
                    self.handles[index] = connect(self.machine,
                                                  self.names[index])
                return send(self.handles[index])
            except nbd.Error:
                if not self.has_lost_host:
                    raise
                self.handles.clear()
                time.sleep(0.1)

    def one_request(self, index):
        disk = self.disks[index]
        is_zero = not self.burst and self.random.random() < 0.3
        blocks = 64 if self.burst or is_zero else self.random.randint(1, 8)
        length = blocks * BLOCK
        offset = self.random.randrange((disk.size - length) // BLOCK) * BLOCK
        data = bytes(length) if is_zero else self.random.randbytes(length)
        found = self.request(index, lambda one: one.pread(BLOCK, offset))
        assert disk.has(offset, bytes(found)), "wrong data at %d" % offset
        disk.put(offset, data)
        with self.change():
            self.request(index, lambda one: one.zero(length, offset) if is_zero
                         else one.pwrite(data, offset))
        self.burst -= self.burst > 0

    def write_each_disk(self):
        with self.busy:
            for index in range(len(self.disks)):
                self.one_request(index)
            self.disconnect()

    def run(self):
        try:
            while True:
                time.sleep(0.002 if self.burst else 0.25)
                with self.busy:
                    self.one_request(self.random.randrange(len(self.disks)))
        except (nbd.Error, AssertionError) as error:
            self.error = "guest of %s: %s" % (self.names, error)

    def disconnect(self):
        for handle in self.handles.values():
            with contextlib.suppress(nbd.Error):
                handle.shutdown()
        self.handles.clear()

    @contextlib.contextmanager
    def stopped(self):
        with self.busy:
            self.disconnect()
            yield
