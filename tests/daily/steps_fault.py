# SPDX-License-Identifier: BSD-3-Clause
"""Steps that kill and replace nodes, and make their disks full or slow."""

import errno
import signal
import time
from collections.abc import Callable

import nbd  # type: ignore

import checks
import steps_snapshot
import steps_volume
from pair import NODES, Failure, peer_of
from world import MIB, World

Step = Callable[[World], None]

SLOW_SYNC_MS = 500
# These steps work while a node is away or receives snapshots.
CHANGES: list[Step] = [
    steps_volume.write, steps_volume.write_much, steps_volume.trim,
    steps_snapshot.create, steps_snapshot.create, steps_snapshot.release,
    steps_snapshot.delete]


def _do_some(world: World, steps: list[Step], most: int) -> None:
    for step in world.random.choices(steps, k=world.random.randint(1, most)):
        step(world)


def _some_nodes(world: World) -> tuple[str, ...]:
    return world.random.choice([('a',), ('b',), NODES])


# -------------------------------------------------------------------- crashes

def kill(world: World) -> None:
    """The node stays away until another step needs it."""
    if world.in_sync:
        world.ensure_in_sync()
        world.end_node(world.random.choice(NODES),
                       world.random.choice([signal.SIGKILL, signal.SIGTERM]))
        steps_volume.write(world)


def kill_both(world: World) -> None:
    world.ensure_in_sync()
    for node in NODES:
        world.end_node(node)
    world.ensure_in_sync()


def revive(world: World) -> None:
    world.ensure_in_sync()


def switch_over(world: World) -> None:
    world.ensure_in_sync()
    node = peer_of(world.serving())
    world.log(f'switch over to {node}')
    world.pair.ctl('a', 'switchover').expect()
    world.pair.wait(20, 'the switchover', lambda: world.pair.primary() == node
                    and world.pair.is_in_sync())


def kill_in_deletion(world: World) -> None:
    """Kills nodes during the command, or while they free the space."""
    if not world.model.snapshots:
        return
    snapshot = world.random.choice(world.model.snapshots)
    steps_volume.write_much(world)
    world.ensure_in_sync()
    for disk in world.pair.disks.values():
        disk.delay_syncs(20)
    node = world.commanded()
    world.log(f'delete {snapshot.name} at {node}, interrupted')
    command = world.pair.spawn(
        *world.pair.ctl_argv(node, 'snapshot', 'delete', snapshot.name))
    time.sleep(world.random.uniform(0, 0.25))
    for node in _some_nodes(world):
        world.end_node(node)
    for disk in world.pair.disks.values():
        disk.delay_syncs(0)
    status = command.wait(60 * world.pair.options.patience)
    world.resync()
    if status != 0:
        result = world.command('delete', snapshot.name)
        if not result.finds_no_snapshot():
            result.expect()
    world.model.delete(snapshot, connected=True)
    checks.check_everything(world)


# --------------------------------------------------------- receiving snapshots

def _disturb_transfer(world: World, receiver: str) -> None:
    """Waits until RECEIVER fetches snapshots, and then interferes."""
    pair = world.pair

    def is_receiving() -> bool:
        return pair.status(receiver)['snapshots']['receiving'] is not None

    def crash(_: World) -> None:
        nodes = _some_nodes(world)
        world.ensure_in_sync()
        for node in nodes:
            world.end_node(node)
        if len(nodes) == 1 and world.random.random() < 0.5:
            _do_some(world, CHANGES, 2)
        world.ensure_in_sync()

    def run_out_of_room(_: World) -> None:
        if world.profile.in_memory and keeps_snapshots(world):
            world.log(f'fill the disk of {receiver}')
            world.expect_resync()
            pair.disks[receiver].fill(world.random.randrange(MIB))
            time.sleep(world.random.uniform(0.1, 0.5))
            world.ensure_in_sync()

    for _ in range(world.random.randrange(4)):
        world.ensure_in_sync()
        pair.wait(60, f'{receiver} to receive snapshots', lambda: is_receiving()
                  or pair.status(receiver)['snapshots']['one_copy'] == 0)
        time.sleep(world.random.uniform(0, 0.1))
        world.counts['(transfers disturbed)'] += is_receiving()
        _do_some(world, [*CHANGES, crash, crash, crash, run_out_of_room,
                         switch_over, steps_snapshot.read,
                         steps_snapshot.roll_back, steps_volume.discard_all], 2)
    checks.check_everything(world)


def stay_away(world: World) -> None:
    """Snapshots are created, released and deleted while a node is away."""
    world.ensure_two_copies()
    node = world.random.choice(NODES)
    world.end_node(node)
    steps_volume.write_much(world)
    steps_snapshot.create(world)
    _do_some(world, [*CHANGES, steps_volume.discard_all], 6)
    _disturb_transfer(world, node)


def replace_disk(world: World) -> None:
    world.ensure_two_copies()
    node = world.random.choice(NODES)
    world.end_node(node)
    _do_some(world, CHANGES, 3)
    # The peer must take over first.  It cannot tell a new disk from a new node.
    steps_volume.write(world)
    world.log(f'new disk for {node}')
    world.pair.disks[node].erase()
    world.model.note_copies_lost()
    _disturb_transfer(world, node)


# ----------------------------------------------------------------------- disks

def keeps_snapshots(world: World) -> bool:
    return world.profile.when_full == 'keep-snapshots'


def _write_until_full(world: World) -> tuple[int, bytes] | None:
    """Returns the write that has failed.  Only two full disks permit that."""
    for _ in range(8):
        request = steps_volume.choose_write(world)
        try:
            world.write(*request)
        except nbd.Error as error:
            if error.errnum != errno.ENOSPC or not all(
                    disk.is_full for disk in world.pair.disks.values()):
                raise Failure(f'a write has failed: {error}')
            world.counts['(writes without room)'] += 1
            return request
    return None


def fill_disks(world: World) -> None:
    """With keep-snapshots, no snapshot is lost.  With drop-snapshots, only one
    disk is filled, and its node must receive the lost snapshots again."""
    if not world.profile.in_memory:
        return
    steps_snapshot.create(world)
    world.ensure_two_copies()
    nodes = _some_nodes(world)
    world.expect_resync()
    if not keeps_snapshots(world):
        nodes = nodes[:1]
        world.model.note_copies_lost()
        world.loss_is_uncertain = True
    for node in nodes:
        leave = world.random.choice([0, world.random.randrange(MIB)])
        world.log(f'fill the disk of {node}, except for {leave} bytes')
        world.pair.disks[node].fill(leave)
    failed = _write_until_full(world)
    if keeps_snapshots(world):
        node = world.serving()
        for snapshot in checks.check_list(world, node)[-3:]:
            checks.check_content(world, node, snapshot)
    if world.random.random() < 0.5:
        steps_snapshot.delete(world)
    for node in nodes:
        world.pair.disks[node].make_room()
    if failed:
        world.write(*failed)  # as QEMU does when the guest is resumed
    checks.check_everything(world)


def slow_disks(world: World) -> None:
    world.ensure_two_copies()
    nodes = _some_nodes(world)
    world.log(f'slow disks at {" and ".join(nodes)}')
    for node in nodes:
        world.pair.disks[node].delay_syncs(SLOW_SYNC_MS)
    _do_some(world, [*CHANGES, steps_volume.discard_all,
                     steps_snapshot.roll_back, steps_snapshot.read], 3)
    checks.check_health(world)
    for node in nodes:
        world.pair.disks[node].delay_syncs(0)


def receive_slowly(world: World) -> None:
    """A node with a slow disk receives a snapshot that it has missed."""
    world.ensure_two_copies()
    node = world.random.choice(NODES)
    world.end_node(node)
    steps_volume.write(world)
    steps_snapshot.create(world)
    steps_volume.write(world)
    world.log(f'slow disk at {node}')
    world.pair.disks[node].delay_syncs(SLOW_SYNC_MS)
    checks.check_everything(world)
    world.pair.disks[node].delay_syncs(0)
