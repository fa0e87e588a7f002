# SPDX-License-Identifier: BSD-3-Clause
"""How the random test reports a broken rule, and how long it waits."""
import threading
import time
from typing import Any, Callable, Optional

# Seconds after which something counts as hanging.  This is no test of speed.
PATIENCE = 150


class Broken(Exception):
    """The product has broken a rule."""


class Refused(Exception):
    """A function of PVE::Storage has failed."""


def wait_for(problem: Callable[[], str], interval: float = 0.05) -> None:
    """Waits until PROBLEM returns an empty string.  Otherwise, its last result
    describes the broken rule."""
    end = time.monotonic() + PATIENCE
    while text := problem():
        if time.monotonic() > end:
            raise Broken("after %d s: %s" % (PATIENCE, text))
        time.sleep(interval)


class Background:
    """Runs WORK in a thread, because it may hang."""

    def __init__(self, work: Callable[[], Any]) -> None:
        self.value: Any = None
        self.error: Optional[Exception] = None
        self.thread = threading.Thread(target=self.run, args=(work,),
                                       daemon=True)
        self.thread.start()

    def run(self, work: Callable[[], Any]) -> None:
        try:
            self.value = work()
        except Exception as error:
            self.error = error

    def ends_within(self, seconds: float) -> bool:
        self.thread.join(seconds)
        return not self.thread.is_alive()

    def result(self, what: str = "a request") -> Any:
        """Returns the value of WORK, or raises its exception."""
        if not self.ends_within(PATIENCE):
            raise Broken("%s hangs for %d s" % (what, PATIENCE))
        if self.error:
            raise self.error
        return self.value
