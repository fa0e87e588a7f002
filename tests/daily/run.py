#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Months of daily operation in minutes, compared with a model.

A run consists of rounds.  Each round has a new volume: a small one, or a sparse
one of 1 TiB or more.  Random steps change the volume and its snapshots, make
backups, kill and replace nodes, and make disks full or slow.

Every read, restored backup, rollback and list of changes must match the model,
on both nodes.  A command may be refused only if a step has given it a cause.

Each round uses the next seed, so a failed round can be repeated alone.  The
seed determines the steps.  The progress of an interrupted command or transfer
depends on timing.  test-daily.sh prepares the environment for this program.
"""

import argparse
import collections
import os
import random
import shutil
import signal
import subprocess
import sys
import time
import traceback

import nbd  # type: ignore

import checks
import steps_backup
import steps_fault
import steps_snapshot
import steps_volume
from disk import enter_mount_namespace
from pair import NODES, Failure, Pair
from world import MIB, Profile, World

TIB = 1 << 40
FOLDERS = ('conf', 'full', 'chain')
# The limit makes transfers of snapshots long enough to be interrupted.
RESYNC_RATE = '32M'

PROFILES = [
    Profile(large=False, in_memory=False, when_full='drop-snapshots'),
    Profile(large=True, in_memory=True, when_full='keep-snapshots'),
    Profile(large=False, in_memory=True, when_full='drop-snapshots'),
    Profile(large=True, in_memory=False, when_full='keep-snapshots'),
    Profile(large=False, in_memory=True, when_full='keep-snapshots'),
    Profile(large=True, in_memory=True, when_full='drop-snapshots'),
]

WEIGHTS: dict[steps_fault.Step, int] = {
    steps_volume.write: 8, steps_volume.write_much: 3, steps_volume.trim: 4,
    steps_volume.trim_many: 2, steps_volume.discard_all: 2,
    steps_volume.resize: 1,
    steps_snapshot.create: 6, steps_snapshot.create_many: 1,
    steps_snapshot.delete: 4, steps_snapshot.release: 2, steps_snapshot.read: 3,
    steps_snapshot.roll_back: 3,
    steps_backup.full: 1, steps_backup.incremental: 3,
    steps_backup.jump_clock: 1,
    steps_fault.kill: 4, steps_fault.kill_both: 1, steps_fault.revive: 2,
    steps_fault.switch_over: 1, steps_fault.kill_in_deletion: 2,
    steps_fault.stay_away: 3, steps_fault.replace_disk: 3,
    steps_fault.fill_disks: 3, steps_fault.slow_disks: 1,
    steps_fault.receive_slowly: 1,
    checks.check_volume: 2, checks.check_everything: 1,
}


def set_up(options: argparse.Namespace, seed: int, may_mount: bool) -> World:
    profile = PROFILES[seed % len(PROFILES)]
    profile = profile._replace(in_memory=profile.in_memory and may_mount)
    size = (random.Random(seed).choice([TIB, TIB, 2 * TIB + 3 * MIB + 512])
            if profile.large else 16 * MIB)
    print(f'seed {seed}: {size} bytes, {profile}', flush=True)
    pair = Pair(options, [f'size={size}', f'when-full={profile.when_full}',
                          f'resync-rate={RESYNC_RATE}', 'clients=any'],
                profile.in_memory)
    for name in FOLDERS:
        os.mkdir(pair.path(name))
    with open(pair.path('conf/disk.conf'), 'w', encoding='utf-8') as conf:
        conf.write('node=alpha 127.0.0.1\nnode=beta 127.0.0.2\n'
                   f'nbd-port={options.port}\ncontrol={pair.path("a.ctl")}\n')
    return World(pair, profile, size)


def tear_down(world: World) -> None:
    pair = world.pair
    world.disconnect()
    for name in ('proxy', *NODES):
        pair.end(name)
    for disk in pair.disks.values():
        disk.remove()
    for name in FOLDERS:
        shutil.rmtree(pair.path(name))
    os.unlink(pair.path('proxy.state'))


def choose_steps(seed: int, count: int) -> list[steps_fault.Step]:
    """A COUNT of 0 chooses each step once, except for the longest one."""
    draw = random.Random(seed)
    if count:
        return draw.choices(list(WEIGHTS), list(WEIGHTS.values()), k=count)
    steps = [step for step in WEIGHTS if step is not steps_fault.receive_slowly]
    return draw.sample(steps, len(steps))


def run_round(world: World, seed: int, count: int, deadline: float) -> None:
    for node in NODES:
        world.pair.start_node(node)
    world.pair.start_proxy()
    world.ensure_in_sync()
    steps = [steps_volume.write_much, steps_snapshot.create,
             *choose_steps(seed, count)]
    for number, step in enumerate(steps):
        if time.monotonic() > deadline:
            break
        print(f'{time.strftime("%H:%M:%S")} {number} {step.__name__}',
              flush=True)
        world.random.seed(f'{seed} {number}')
        step(world)
        checks.check_health(world)
        world.counts[step.__name__] += 1
    checks.check_everything(world)
    checks.check_space_is_freed(world)
    tear_down(world)


def report_failure(world: World, seed: int, failure: Exception) -> None:
    traceback.print_exception(failure, file=sys.stdout)
    print(world.pair.describe())
    for process in world.pair.processes.values():
        process.send_signal(signal.SIGKILL)
        process.wait()
    for disk in world.pair.disks.values():
        disk.save()
    print(f'fail: seed {seed}: {failure}', flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--folder', required=True)
    parser.add_argument('--build', required=True)
    parser.add_argument('--nbdkit', required=True)
    parser.add_argument('--port', type=int, required=True)
    parser.add_argument('--links', type=int, nargs=2, required=True)
    parser.add_argument('--local', action='store_true')
    parser.add_argument('--settings', nargs='*', default=[])
    parser.add_argument('--preload', nargs='*', default=[])
    parser.add_argument('--patience', type=int, default=1)
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--steps', type=int, required=True,
                        help='of each round; 0: each kind once')
    parser.add_argument('--seconds', type=int, default=0,
                        help='of the run; 0: one round, or two with LONG')
    return parser.parse_args()


def main() -> None:
    options = parse_options()
    may_mount = enter_mount_namespace()
    if not may_mount:
        print('full disks are left out, because mounting needs root')
    deadline = time.monotonic() + (options.seconds or float('inf'))
    counts: collections.Counter[str] = collections.Counter()
    seed = options.seed
    rounds = 2 if os.environ.get('LONG') else 1
    while (time.monotonic() < deadline if options.seconds
           else seed < options.seed + rounds):
        world = set_up(options, seed, may_mount)
        try:
            run_round(world, seed, options.steps, deadline)
        except (Failure, nbd.Error, subprocess.TimeoutExpired) as failure:
            report_failure(world, seed, failure)
            sys.exit(1)
        counts += world.counts
        seed += 1
    print(', '.join(f'{count} {name}'
                    for name, count in sorted(counts.items())))


if __name__ == '__main__':
    main()
