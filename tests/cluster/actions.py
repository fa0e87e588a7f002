# SPDX-License-Identifier: BSD-3-Clause
"""What users do with a volume.  During a move or a rebuild, a command may fail.
The volume must then be as before the command, or as after it."""
import contextlib
import itertools
import re
from typing import Callable, Iterator, List

from machines import Machine
from scene import Scene
from volumes import PER_MIB, Volume

SNAPSHOTS_MAX = 2
MIB_STEP, MIB_MAX = 2, 10
NOT_PRIMARY = re.compile("node that serves|change (of primary )?is in progress")
numbers = itertools.count(1)


class User:
    def __init__(self, scene: Scene, volume: Volume, at: Machine,
                 may_fail: bool = False) -> None:
        self.scene, self.volume, self.at = scene, volume, at
        self.may_fail = may_fail

    def duetctl(self, words: str) -> bool:
        """The primary follows a guest, and may change during a command."""
        command = self.scene.start(self.at, "duetctl " + words)
        if not command.succeeds() and NOT_PRIMARY.search(command.output()):
            self.scene.count("command after a switchover")
            self.at.run("duetctl wait insync %s --timeout=20 || true"
                        % self.volume)
            command = self.scene.start(self.at, "duetctl " + words)
        if not self.may_fail:
            command.must_succeed()
        return self.scene.finish(command)

    @contextlib.contextmanager
    def stopped_guest(self) -> Iterator[None]:
        guest = self.volume.guest
        self.volume.stop_guest()
        yield
        if guest:
            self.scene.start_guest(self.volume, guest.at, guest.avoided)

    def snapshot(self) -> bool:
        volume, name = self.volume, "s%d" % next(numbers)
        with volume.guest.paused() if volume.guest \
                else contextlib.nullcontext():
            if not self.duetctl("snapshot create %s %s" % (name, volume)):
                return False
            volume.snapshots[name] = list(volume.state)
        return True

    def delete_snapshot(self) -> bool:
        name = self.scene.random.choice(sorted(self.volume.snapshots))
        del self.volume.snapshots[name]
        return self.duetctl("snapshot delete %s %s" % (name, self.volume))

    def resize(self) -> bool:
        """The new part must have zeros, and then gets data."""
        volume, old = self.volume, self.volume.mib()
        volume.other_size = (old + MIB_STEP) * PER_MIB
        if not self.duetctl("resize %dM %s" % (old + MIB_STEP, volume)):
            return False
        volume.other_size = 0
        with self.stopped_guest():
            volume.state += [0] * (MIB_STEP * PER_MIB)
            volume.check_content(self.at)
            volume.fill(self.at, old)
        return True

    def rollback(self) -> bool:
        volume = self.volume
        name = self.scene.random.choice(sorted(volume.snapshots))
        with self.stopped_guest():
            is_done = self.duetctl("snapshot rollback %s %s --no-undo"
                                   % (name, volume))
            if is_done:
                volume.state = list(volume.snapshots[name])
            else:
                volume.other_state = list(volume.snapshots[name])
            volume.check_content(self.at)
        return is_done

    def possible(self) -> List[Callable[[], bool]]:
        count = len(self.volume.snapshots)
        return [*[self.snapshot] * 2 * (count < SNAPSHOTS_MAX),
                *[self.delete_snapshot] * count,
                *[self.resize] * 2 * (self.volume.mib() < MIB_MAX),
                *[self.rollback] * 3 * (count > 0)]

    def act(self, count: int, during: str = "") -> None:
        """After a failed resize, the size is in doubt until the round ends."""
        for _ in range(count):
            if self.volume.other_size:
                return
            action = self.scene.random.choice(self.possible())
            if action() and during:
                self.scene.count("%s during a %s" % (action.__name__, during))
