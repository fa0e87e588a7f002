# SPDX-License-Identifier: BSD-3-Clause
"""Steps that make, interrupt, resume and restore backups."""

import contextlib
import os
import signal
import subprocess

import content
import steps_volume
from image import Image
from model import Snapshot
from pair import NODES, Failure
from world import World

CHAIN_MAX = 7


def _restore(world: World, file: str, image: Image) -> None:
    raw = world.pair.path('restored.raw')
    world.pair.run('qemu-img', 'convert', '-f', 'qcow2', '-O', 'raw', file,
                   raw).expect()
    # qcow2 counts in sectors.
    if os.path.getsize(raw) != image.size + -image.size % 512:
        raise Failure(f'{file} has {os.path.getsize(raw)} bytes, expected '
                      f'{image.size}')
    content.compare_file(file, raw, image)
    os.unlink(raw)


def _interrupt(world: World, argv: list[str]) -> None:
    """Kills a command at a random moment, as a power failure does."""
    process = world.pair.spawn(*argv)
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(world.random.uniform(0.05, 1))
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def _back_up(world: World, folder: str, snapshot: Snapshot,
             *options: str) -> str:
    """Sometimes only one node may be read.  Returns the file."""
    nodes = world.random.choice([NODES, NODES, ('a',), ('b',)])
    if len(nodes) == 1:
        world.ensure_two_copies()
    file = world.pair.path(f'{folder}/{snapshot.name}.qcow2')
    argv = ['duetctl', 'backup', *world.pair.sources(nodes), snapshot.name,
            file, *options]
    world.log(' '.join(argv))
    if world.random.random() < 0.5:
        _interrupt(world, [*argv, '--rate=12M'])
        steps_volume.write(world)
        steps_volume.trim(world)
    if not os.path.exists(file):
        world.pair.run(*argv).expect()
    _restore(world, file, snapshot.image)
    return file


def full(world: World) -> None:
    world.ensure_in_sync()
    if world.model.readable():
        snapshot = world.random.choice(world.model.readable())
        os.unlink(_back_up(world, 'full', snapshot))


def incremental(world: World) -> None:
    """Starts a new chain if the chain is long, or its base was deleted."""
    snapshot = world.create(world.new_name('link'))
    world.ensure_in_sync()
    base = world.model.find(world.chain[-1]) if world.chain else None
    if base and len(world.chain) < CHAIN_MAX:
        _back_up(world, 'chain', snapshot, '--since=' + base.name)
    else:
        while world.chain:
            os.unlink(world.pair.path(f'chain/{world.chain.pop()}.qcow2'))
        _back_up(world, 'chain', snapshot)
    world.chain.append(snapshot.name)
    if base:
        world.delete(base)
    if world.random.random() < 0.5:
        world.release(snapshot)


def jump_clock(world: World) -> None:
    world.pair.clock_offset = world.random.choice(
        [0, 0, 86400, -86400, 3650 * 86400, -3650 * 86400])
