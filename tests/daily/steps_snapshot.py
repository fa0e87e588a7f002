# SPDX-License-Identifier: BSD-3-Clause
"""Steps that create, release, delete, read and roll back to snapshots."""

import re

import checks
from pair import Failure
from steps_volume import choose_write
from world import World

REUSED_NAMES = ['monday', 'tuesday', 'wednesday', '2026-12-24T02:30']
USUAL_MAX = 10


def create(world: World) -> None:
    """Often reuses a name, even while a node is down."""
    name = world.random.choice([*REUSED_NAMES, world.new_name('once')])
    older = world.model.find(name)
    if older:
        world.delete(older)
    world.create(name)


def create_many(world: World) -> None:
    for _ in range(world.random.randrange(8, 25)):
        world.create(world.new_name('hour'))
        if world.random.random() < 0.7:
            world.write(*choose_write(world))


def delete(world: World) -> None:
    """Deletes one snapshot, or more if there are many."""
    snapshots = world.model.snapshots
    count = 1 if world.is_slow() else max(len(snapshots) - USUAL_MAX, 1)
    for snapshot in world.random.sample(snapshots, min(count, len(snapshots))):
        world.delete(snapshot)


def release(world: World) -> None:
    if world.model.readable():
        world.release(world.random.choice(world.model.readable()))


def read(world: World) -> None:
    if world.in_sync:
        world.ensure_in_sync()
    for node in world.pair.running():
        checks.check_node(world, node)


def roll_back(world: World) -> None:
    """The target may be a snapshot that only the backup has so far."""
    pair = world.pair
    if not world.model.readable():
        return
    target = world.random.choice(world.model.readable())
    world.ensure_in_sync()
    node = world.serving()
    world.disconnect()
    if world.random.random() < 0.5:
        pair.end('proxy')
    world.log(f'roll back to {target.name} at {node}')
    output = pair.ctl(node, 'snapshot', 'rollback', target.name,
                      *pair.sources()).expect()
    safety = re.search(r'before-rollback-\S+', output.splitlines()[-1])
    if not safety:
        raise Failure(f'the rollback names no snapshot to undo it: {output}')
    world.adopt(safety[0], node)
    world.model.roll_back(target)
    if 'proxy' not in pair.processes:
        pair.start_proxy()
    checks.check_volume(world)
