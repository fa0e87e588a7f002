# SPDX-License-Identifier: BSD-3-Clause
"""How the random test reports a broken rule, and how long it waits."""
import time
from typing import Callable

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
