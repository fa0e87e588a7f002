# SPDX-License-Identifier: BSD-3-Clause
"""A pair, its client and its model.  Each operation changes pair and model."""

import collections
import random
import signal
import time
from typing import Any, NamedTuple

import content
from disk import may_share
from image import PIECE, pieces_of
from model import Model, Snapshot
from pair import NODES, Failure, Pair, Result, peer_of

MIB = 1 << 20


class Profile(NamedTuple):
    large: bool
    in_memory: bool
    when_full: str


class World:
    def __init__(self, pair: Pair, profile: Profile, size: int) -> None:
        self.pair = pair
        self.profile = profile
        self.model = Model(size, may_share(pair.path('')))
        self.random = random.Random()  # seeded again for each step
        self.counts: collections.Counter[str] = collections.Counter()
        self.in_sync = False  # must the nodes be in sync now?
        # A full disk may have dropped snapshots, or may have had enough room.
        self.loss_is_uncertain = False
        self.chain: list[str] = []  # snapshots of the incremental backups
        self._handle: Any = None
        self._names = 0

    def log(self, text: str) -> None:
        print(f'{time.strftime("%H:%M:%S")}   {text}', flush=True)

    def new_name(self, start: str) -> str:
        self._names += 1
        return f'{start}-{self._names}'

    def is_slow(self) -> bool:
        return any(disk.delay_ms >= 100 for disk in self.pair.disks.values())

    # ------------------------------------------------------------ the client

    def client(self) -> Any:
        """Returns a client of the proxy.  After a resize, reconnects until the
        proxy advertises the new size."""
        def connect() -> bool:
            self.disconnect()
            self._handle = content.connect(self.pair.proxy_uri())
            return bool(self._handle.get_size() == self.model.volume.size)

        if self._handle is None:
            self.pair.wait(20, f'a size of {self.model.volume.size}', connect)
        return self._handle

    def disconnect(self) -> None:
        if self._handle is not None:
            self._handle.shutdown()
            self._handle = None

    def finish(self, cookies: list[int]) -> None:
        """Waits for the client's requests, and raises the first error."""
        deadline = self.pair.deadline(120)
        while self.client().aio_in_flight():
            self.client().poll(1000)
            self.pair.check_alive()
            if time.monotonic() > deadline:
                raise Failure('a request of the client does not finish')
        for cookie in cookies:
            self.client().aio_command_completed(cookie)

    def write(self, offset: int, data: bytes) -> None:
        self.log(f'write {len(data)} at {offset}')
        self.finish([self.client().aio_pwrite(bytearray(data), offset)])
        self.model.write(offset, data)

    def zero(self, ranges: list[tuple[int, int]], trim: bool = True) -> None:
        """Sends all requests at once, as the kernel does."""
        self.log(f'zero {len(ranges)} ranges, first (offset, length) '
                 f'{ranges[0]}')
        send = self.client().aio_trim if trim else self.client().aio_zero
        self.finish([send(length, offset) for offset, length in ranges])
        for offset, length in ranges:
            may_leave = trim and length > 2 * MIB and self.model.snapshots
            self.model.zero(offset, length, self._pieces_with_data(
                offset, length) if may_leave else set())

    def _pieces_with_data(self, offset: int, length: int) -> set[int]:
        """Returns the pieces that a trim has left.  The next comparison of the
        volume checks their content on both nodes."""
        def has_data(piece: int) -> bool:
            begin = max(piece * PIECE, offset)
            count = min((piece + 1) * PIECE, offset + length) - begin
            return bool(self.client().pread(count, begin) != bytes(count))

        within = pieces_of(offset, length)
        return {piece for piece in self.model.volume.pieces
                if piece in within and has_data(piece)}

    # ------------------------------------------------------------- the nodes

    def serving(self) -> str:
        """A primary may answer a read before it notices that its peer is dead.
        Then it waits for the next request before it serves alone."""
        found: list[str] = []

        def is_found() -> bool:
            self.finish([self.client().aio_pread(bytearray(1), 0)])
            node = self.pair.primary()
            if node and (peer_of(node) in self.pair.running()
                         or self.pair.status(node)['state'] == 'solo'):
                found.append(node)
            return bool(found)

        self.pair.wait(20, 'a serving node', is_found)
        return found[0]

    def commanded(self) -> str:
        """Returns a node that must accept snapshot commands."""
        node = self.random.choice(NODES)
        return node if self.in_sync else self.serving()

    def expect_resync(self) -> None:
        self.model.note_resync(self.in_sync)
        self.in_sync = False

    def end_node(self, node: str, signum: int = signal.SIGKILL) -> None:
        self.log(f'{signal.Signals(signum).name} to {node}')
        self.expect_resync()
        self.pair.end(node, signum)

    def resync(self) -> None:
        """Starts any stopped node, and waits until the volume is in sync."""
        if self.in_sync:
            return
        for node in NODES:
            self.pair.disks[node].make_room()
            if node not in self.pair.running():
                self.log(f'start {node}')
                self.pair.start_node(node)
        self.serving()
        self.pair.wait(60, 'the pair to be in sync', self.pair.is_in_sync)
        self.in_sync = True

    def ensure_in_sync(self) -> None:
        """Also waits for the deletions and releases that a node has missed."""
        def is_current(entry: Any) -> bool:
            snapshot = self.model.find(entry['name'])
            return (snapshot is not None and snapshot.id == entry['id'] and
                    not (snapshot.released and entry['state'] == 'kept'))

        self.resync()
        self.pair.wait(30, 'missed deletions and releases', lambda: all(
            is_current(entry)
            for node in NODES for entry in self.pair.listed(node)))

    def ensure_two_copies(self) -> None:
        def is_complete(node: str) -> bool:
            entries = self.pair.stored(node)
            return (len(entries) == len(self.model.snapshots) and all(
                entry['state'] == entry['peer'] != 'lost' for entry in entries)
                and self.pair.status(node)['snapshots']['one_copy'] == 0)

        self.ensure_in_sync()
        self.pair.wait(60 + 2 * len(self.model.snapshots),
                       'two copies of each snapshot',
                       lambda: all(map(is_complete, NODES)))
        self.model.note_copies_received(not self.loss_is_uncertain)
        self.loss_is_uncertain = False

    # ------------------------------------------------------------- snapshots

    def adopt(self, name: str, node: str) -> Snapshot:
        """Adds a snapshot to the model that a command has just created."""
        # A write that the proxy sends again would count as a later change.
        if self._handle is not None:
            self.finish([self._handle.aio_flush()])
        entries = [entry for entry in self.pair.listed(node)
                   if entry['name'] == name and entry['here']]
        if len(entries) != 1:
            raise Failure(f'{node} has {len(entries)} snapshots {name}')
        return self.model.create(name, entries[0]['id'], self.in_sync)

    def create(self, name: str) -> Snapshot:
        node = self.commanded()
        self.log(f'create {name} at {node}')
        self.pair.ctl(node, 'snapshot', 'create', name).expect()
        return self.adopt(name, node)

    def command(self, action: str, name: str) -> Result:
        """Deletes or releases.  A node notices a moment later that a reader has
        disconnected, so that refusal is permitted for two seconds."""
        node = self.commanded()
        self.log(f'{action} {name} at {node}')
        deadline = time.monotonic() + 2 * self.pair.options.patience
        while True:
            result = self.pair.ctl(node, 'snapshot', action, name)
            if ('is being read' not in result.output or
                    time.monotonic() > deadline):
                return result
            self.counts['(refusals because of a reader)'] += 1
            time.sleep(0.05)

    def _change(self, action: str, snapshot: Snapshot) -> None:
        """If only the absent node has the snapshot, waits for that node."""
        result = self.command(action, snapshot.name)
        if (snapshot.single and not self.in_sync and
                (result.finds_no_snapshot() or
                 action == 'release' and 'has lost' in result.output)):
            self.ensure_two_copies()
            result = self.command(action, snapshot.name)
        result.expect()

    def delete(self, snapshot: Snapshot) -> None:
        self._change('delete', snapshot)
        self.model.delete(snapshot, self.in_sync)

    def release(self, snapshot: Snapshot) -> None:
        self._change('release', snapshot)
        snapshot.released = True
