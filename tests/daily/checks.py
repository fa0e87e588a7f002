# SPDX-License-Identifier: BSD-3-Clause
"""Compares the volume, the snapshots and their lists with the model."""

import json
from typing import Any

import nbd  # type: ignore

import content
from image import PIECE, pieces_of
from model import Snapshot
from pair import NODES, Failure
from world import MIB, World

RESERVE_BYTES = 4 * MIB  # what the folder of snapshots may use when it is empty


def check_health(world: World) -> None:
    """Only a fault that a step has caused may end the sync."""
    pair = world.pair
    pair.check_alive()
    if world.in_sync and not pair.is_in_sync():
        raise Failure('the nodes are out of sync without a cause')
    for node in pair.running():
        if pair.status(node)['state'] == 'failed':
            if not pair.disks[node].is_full:
                raise Failure(f'{node} has failed without a cause')


def check_volume(world: World) -> None:
    content.compare_export('the volume', world.client(), world.model.volume)
    if world.in_sync:
        for node, disk in world.pair.disks.items():
            content.compare_file(f'the data file of {node}', disk.image,
                                 world.model.volume)


def check_list(world: World, node: str) -> list[Snapshot]:
    """Checks what NODE lists.  Returns the snapshots that it has."""
    entries = {entry['id']: entry for entry in world.pair.stored(node)}
    may_lose = world.profile.when_full == 'drop-snapshots'
    found = []
    for snapshot in world.model.snapshots:
        entry = entries.pop(snapshot.id, None)
        if snapshot.single and (
                entry is None or may_lose and entry['state'] == 'lost'):
            continue
        wanted = {'name': snapshot.name, 'size_bytes': snapshot.image.size,
                  'state': 'released' if snapshot.released else 'kept'}
        if entry is None or any(entry[key] != wanted[key] for key in wanted):
            raise Failure(f'{node} lists {entry}, expected {wanted}')
        found.append(snapshot)
    if entries:
        raise Failure(f'{node} has deleted snapshots: {list(entries.values())}')
    return found


def check_content(world: World, node: str, snapshot: Snapshot) -> None:
    what = f'snapshot {snapshot.name} at {node}'
    try:
        handle = content.connect(
            f'{world.pair.uri(node)}/snapshot/{snapshot.name}')
    except nbd.Error as error:
        if snapshot.released:
            return
        raise Failure(f'{what} cannot be opened: {error}')
    if snapshot.released:
        raise Failure(f'{what} is served, although it was released')
    content.compare_export(what, handle, snapshot.image)
    handle.shutdown()
    world.counts['(snapshots compared)'] += 1


def check_changes(world: World, node: str, older: Snapshot,
                  newer: Snapshot | None) -> list[range]:
    """Checks and returns the pieces that NODE lists as changed."""
    model = world.model
    names = [older.name, newer.name] if newer else [older.name]
    what = f'the changes {" to ".join(names)} at {node}'
    answer: Any = json.loads(world.pair.ctl(
        node, 'snapshot', 'changes', *names, '--json').expect())
    image = newer.image if newer else model.volume
    if answer['size_bytes'] != image.size:
        raise Failure(f'{what} have the size {answer["size_bytes"]}, expected '
                      f'{image.size}')
    ranges = [pieces_of(offset, length) for offset, length in answer['ranges']]
    end = 0
    for offset, length in answer['ranges']:
        if offset < end or not 0 < length <= image.size - offset:
            raise Failure(f'{what} contain {length} bytes at {offset}')
        end = offset + length
    missing = [piece for piece in image.differences(older.image)
               if not any(piece in one for one in ranges)]
    if missing:
        raise Failure(f'{what} omit the pieces {sorted(missing)[:20]}')
    # The part by which the volume has grown counts as changed.
    grown = older.image.size // PIECE
    interval = model.since(older, newer)
    for one in ranges:
        for piece in range(one.start, min(one.stop, grown)):
            if piece not in interval.written and not (
                    interval.resynced and model.in_used_region(piece)):
                raise Failure(f'{what} contain the unwritten piece {piece}')
    world.counts['(lists compared)'] += 1
    return ranges


def check_node(world: World, node: str) -> None:
    """Checks what one node has now, even while it receives snapshots."""
    found = check_list(world, node)
    for snapshot in world.random.sample(found, min(len(found), 3)):
        check_content(world, node, snapshot)
        newer = found[found.index(snapshot) + 1:]
        check_changes(world, node, snapshot,
                      world.random.choice([None, *newer]))


def check_equal_changes(world: World, older: Snapshot,
                        newer: Snapshot | None) -> None:
    def are_equal() -> bool:
        first, second = (check_changes(world, node, older, newer)
                         for node in NODES)
        return first == second or not older.after.equal

    world.pair.wait(20, f'equal lists of changes after {older.name}', are_equal)


def check_everything(world: World) -> None:
    """Waits for two copies of all, and compares both nodes with the model."""
    world.ensure_two_copies()
    snapshots = world.model.snapshots
    check_volume(world)
    for node in NODES:
        for snapshot in check_list(world, node):
            check_content(world, node, snapshot)
        if any(entry['copies'] != 2 for entry in world.pair.listed(node)):
            raise Failure(f'{node} lists a wrong number of copies')
    for older, newer in zip(snapshots, [*snapshots[1:], None]):
        check_equal_changes(world, older, newer)


def check_space_is_freed(world: World) -> None:
    """Deletes all snapshots in random order, and waits for their space."""
    snapshots = world.model.snapshots
    for snapshot in world.random.sample(snapshots, len(snapshots)):
        world.delete(snapshot)
    world.pair.wait(60, 'the space of deleted snapshots', lambda: all(
        disk.snapshot_bytes() <= RESERVE_BYTES
        for disk in world.pair.disks.values()))
