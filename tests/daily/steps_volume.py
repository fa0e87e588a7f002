# SPDX-License-Identifier: BSD-3-Clause
"""Steps that change the volume: writes, discards and resizes."""

from content import REQUEST_MAX
from world import MIB, World

GIB = 1 << 30
SMALL_MAX = 48 * MIB
SPOT = 4 * MIB


def choose_range(world: World, most: int) -> tuple[int, int]:
    """Returns (offset, length).  On a large volume, most ranges are near a few
    spots, so that they overlap.  The spots are where numbers overflow."""
    draw, size = world.random, world.model.volume.size
    length = int(2 ** draw.uniform(0, most.bit_length() - 1))
    if not world.profile.large or draw.random() < 0.1:
        return draw.randrange(size - length + 1), length
    spot = draw.choice([0, 4 * GIB, 1024 * GIB, 2048 * GIB, size])
    offset = min(spot, size) + draw.randrange(-SPOT // 2, SPOT // 2)
    return max(min(offset, size - length), 0), length


def choose_write(world: World) -> tuple[int, bytes]:
    """Some writes contain zeros, which a node may store as holes."""
    offset, length = choose_range(world, MIB)
    return offset, (bytes(length) if world.random.random() < 0.05
                    else world.random.randbytes(length))


def write(world: World) -> None:
    for _ in range(1 if world.is_slow() else world.random.randrange(1, 12)):
        world.write(*choose_write(world))


def write_much(world: World) -> None:
    """Overwrites megabytes, so that deletions and transfers take a while."""
    for _ in range(1 if world.is_slow() else 3):
        offset = min(choose_range(world, MIB)[0],
                     world.model.volume.size - 2 * MIB)
        world.write(offset, world.random.randbytes(2 * MIB))


def trim(world: World) -> None:
    is_long = world.profile.large and world.random.random() < 0.5
    world.zero([choose_range(world, 2 * GIB if is_long else 4 * MIB)],
               trim=world.random.random() < 0.5)


def trim_many(world: World) -> None:
    """Trims many blocks, like fstrim on a file system with small files."""
    step = world.random.choice([8192, 12288, 65536])
    start = min(choose_range(world, MIB)[0], world.model.volume.size - SPOT)
    start -= start % 4096
    world.zero([(offset, 4096) for offset in range(start, start + SPOT, step)])


def discard_all(world: World) -> None:
    """Discards the whole volume, like mkfs."""
    size = world.model.volume.size
    world.zero([(offset, min(REQUEST_MAX, size - offset))
                for offset in range(0, size, REQUEST_MAX)])
    write(world)


def resize(world: World) -> None:
    size = world.model.volume.size + world.random.randrange(
        1, 100 * GIB if world.profile.large else 6 * MIB)
    if size > SMALL_MAX and not world.profile.large:
        return
    world.ensure_in_sync()
    world.log(f'resize to {size}')
    world.pair.ctl(world.serving(), 'resize', str(size)).expect()
    world.model.volume.size = size
    world.disconnect()
    world.pair.wait(20, 'the end of the resize', world.pair.is_in_sync)
