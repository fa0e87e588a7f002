# SPDX-License-Identifier: BSD-3-Clause
"""The I/O of a running guest.  A thread sends one request at a time through
QEMU, and compares each read with the model."""
import contextlib
import os
import random
import threading
import time
from typing import Callable, Iterator, Optional

import nbd

from content import BLOCK, Content, data_of, stamps
from rules import PATIENCE, Broken
from vm import VM

MIB = 1 << 20
USED = 32                       # a guest uses so many blocks of each MiB
PAUSE = 0.1                     # seconds between requests


class Workload:
    def __init__(self, vm: VM, content: Content, seed: int,
                 is_idle: bool, may_be_full: Callable[[], bool],
                 written_mib: Optional[int]) -> None:
        self.vm = vm
        self.content = content
        self.random = random.Random(seed)
        self.is_idle = is_idle          # the guest only reads
        self.may_be_full = may_be_full  # ENOSPC breaks no rule
        self.written_mib = written_mib  # the rest of the disk is only read
        self.longest = 0.0              # seconds of the slowest round
        self.may_fail = False           # an I/O error only ends the thread
        self.rounds = 0                 # counts successful calls of one_round
        self.writes = 0                 # counts acknowledged writes of data
        self.writes_first = False       # the next request is such a write
        self.error: Optional[str] = None
        self.busy = threading.Lock()
        self.stopping = threading.Event()
        # stop-guests.sh deletes this file before it stops QEMU.
        self.marker = vm.host.path("/run/qemu-server/%s.runs" % vm.name)
        self.thread = threading.Thread(target=self.run, daemon=True)
        open(self.marker, "w").close()
        self.connect()
        self.thread.start()

    def connect(self) -> None:
        self.vm.add_export()
        self.disk = nbd.NBD()
        self.disk.set_export_name("disk")
        self.disk.connect_unix(self.marker.replace(".runs", ".nbd"))
        self.mib = self.disk.get_size() // MIB
        self.is_verified = False

    def disconnect(self) -> None:
        self.disk.shutdown()
        self.vm.remove_export()

    def read(self, mib: int) -> None:
        first = mib * MIB // BLOCK
        self.content.check(range(first, first + USED),
                           self.disk.pread(USED * BLOCK, mib * MIB))

    def write(self, may_free: bool = True) -> None:
        """Writes a few blocks.  Sometimes it frees blocks instead, so that
        later writes need space."""
        mib = self.random.randrange(self.written_mib or self.mib)
        first = mib * MIB // BLOCK
        stamp, count = 0, USED
        if not may_free or self.random.random() < 0.9:
            stamp, count = next(stamps), self.random.randint(1, 8)
            first += self.random.randint(0, USED - count)
        blocks = range(first, first + count)
        self.content.begin_write(blocks, stamp)
        if stamp:
            self.disk.pwrite(b"".join(data_of(one, stamp) for one in blocks),
                             first * BLOCK)
            self.writes += 1
        else:
            self.disk.zero(count * BLOCK, first * BLOCK)
        self.content.end_write(blocks, stamp)

    def flush(self) -> None:
        self.disk.flush()
        self.content.end_flush()

    def one_round(self) -> None:
        """The first round on a connection reads the whole disk."""
        if self.writes_first:
            self.writes_first = False
            self.write(may_free=False)
        for mib in [self.random.randrange(self.mib)] if self.is_verified \
                else range(self.mib):
            self.read(mib)
        self.is_verified = True
        try:
            if not self.is_idle:
                self.write()
                if self.random.random() < 0.6:
                    self.flush()
            self.rounds += 1
        except nbd.Error as error:
            if error.errno != "ENOSPC" or not self.may_be_full():
                raise

    def run(self) -> None:
        try:
            while not self.stopping.wait(PAUSE):
                with self.busy:
                    if not self.stopping.is_set():
                        began = time.monotonic()
                        self.one_round()
                        self.longest = max(self.longest,
                                           time.monotonic() - began)
        except nbd.Error as error:
            if os.path.exists(self.marker) and not self.stopping.is_set() \
                    and not self.may_fail:
                self.error = "I/O error: %s" % error
        except Broken as error:
            self.error = str(error)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        if not self.busy.acquire(timeout=PATIENCE):
            raise Broken("a request of guest %s hangs" % self.vm.name)
        try:
            yield
        finally:
            self.busy.release()

    def finish(self) -> None:
        """Waits for the thread.  QEMU must be idle, or must have exited."""
        self.stopping.set()
        self.thread.join()
        with contextlib.suppress(OSError):      # the host may be off
            os.remove(self.marker)
        if self.error:
            raise Broken("guest %s: %s" % (self.vm.name, self.error))
