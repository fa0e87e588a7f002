# SPDX-License-Identifier: BSD-3-Clause
"""The guests, and what the test may demand of duet at the moment: which disks
must work, and for which causes a step may be refused."""
import contextlib
import dataclasses
import datetime
import itertools
import random
import re
from typing import Dict, Iterator, List, Optional, Set

from cluster import Cluster, Member
from content import Content, Stamps
from rules import Broken, Refused, wait_for
from workload import Workload

# A refusal must name a cause that exists.
LINK = "link|not connected"
SPACE = "space|room|full"
OUTDATED = "outdated|overruled|diverged|without this copy"
MISSING = "no such volume"
NO_SNAPSHOT = "no (such )?snapshot"
RESYNC = "in ?sync|resync|up to date|compared"


@dataclasses.dataclass
class Snapshot:
    content: Stamps
    mib: int
    stored_on: Set[Member]      # hosts that certainly have it


@dataclasses.dataclass(eq=False)
class Guest:
    """A virtual machine or a template, with one disk."""
    vmid: int
    owner: Member               # the host that has its configuration
    volid: str
    mib: int
    content: Content
    current_on: Set[Member]     # hosts whose copy is certainly current
    uses_drive: bool            # QEMU opens the disk with -drive
    base: Optional["Guest"] = None
    is_template: bool = False
    written_mib: Optional[int] = None   # a clone reads the rest from its base
    snapshots: Dict[str, Snapshot] = dataclasses.field(default_factory=dict)
    # Deleted on a host with a possibly outdated copy, while the other was off.
    unsafely_deleted: Set[str] = dataclasses.field(default_factory=set)
    workload: Optional[Workload] = None     # while it runs
    is_holder: bool = False     # false from a move until a start or a write
    was_running: bool = False   # when its host went down
    recovered_from: Optional[Member] = None     # until the pair is in sync
    missing_on: Optional[Member] = None     # was away when the disk was created

    def __str__(self) -> str:
        return str(self.vmid)

    def volume(self) -> str:
        """Returns duet's name of the disk."""
        return ".".join(reversed(self.volid.split(":")[1].split("/")))


class World:
    def __init__(self, cluster: Cluster, seed: int, omitted: List[str]) -> None:
        self.omitted = omitted      # names of steps
        self.cluster = cluster
        self.random = random.Random(seed)
        self.guests: List[Guest] = []
        self.leftovers: List[Guest] = []    # disks of failed clones
        self.numbers = itertools.count(100)
        self.is_healthy = True      # no fault since the pair was last in sync
        self.were_full: Set[Member] = set()     # in the same time
        self.history: List[str] = []
        self.attempts = self.refusals = self.commands = self.kills = 0
        self.mistakes = self.power_cuts = 0
        self.must_interrupt = False     # no command may end before its kill
        self.cut_chance = 0.0   # of a power cut during or after such a command
        self.lost_witnesses: Set[str] = set()   # ids that cannot be removed
        self.overruled: Set[str] = set()    # snapshots of copies that diverged

    def log(self, text: str) -> None:
        now = datetime.datetime.now().strftime("%T.%f")[:-3]
        self.history.append("%s %s" % (now, text))
        print(self.history[-1], flush=True)

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def running(self, on: Optional[Member] = None) -> List[Guest]:
        return [one for one in self.guests
                if one.workload and on in (None, one.owner)]

    def has_full_disk(self) -> bool:
        return any(one.is_full for one in self.cluster.up())

    def must_work(self, guest: Guest, at: Member) -> bool:
        """True if AT certainly reaches a current copy that has room."""
        if at is guest.missing_on:
            return False
        if self.cluster.is_connected():
            return not self.has_full_disk() or bool(guest.current_on)
        return at in guest.current_on

    def may_be_full(self, guest: Guest) -> bool:
        """True if the guest's writes may fail with ENOSPC."""
        return bool(self.were_full) and not guest.current_on

    def current_for_new_data(self, at: Member) -> Set[Member]:
        hosts = self.cluster.members if self.cluster.is_connected() else [at]
        if len(hosts) == 2 and not self.is_healthy:
            return set()        # either node may still serve alone
        return {one for one in hosts if not one.is_full}

    def use(self, guest: Guest, at: Member) -> None:
        """Call before AT activates the disk, or when it loses its peer."""
        if not self.cluster.is_connected():
            guest.current_on &= {at}

    def causes(self, at: Member, guest: Optional[Guest]) -> List[str]:
        """Returns the causes for which a step on AT may be refused."""
        found = []
        if self.cluster.is_link_cut and at.peer.is_up:
            found.append(LINK)
        if self.were_full:      # a failed node waits before it returns
            found.append(SPACE)
        if guest and at is guest.missing_on:
            found.append(MISSING)
        if guest and (not self.must_work(guest, at)
                      or guest.recovered_from is at):
            found += [OUTDATED, RESYNC]
        return found

    @contextlib.contextmanager
    def attempt(self, text: str, at: Member, guest: Optional[Guest] = None,
                *more_causes: str, only: bool = False) -> Iterator[None]:
        """Runs a step.  A refusal ends it, and must have a valid cause.  With
        ONLY, no causes but MORE_CAUSES are valid."""
        self.log("%s: %s" % (at, text))
        self.attempts += 1
        causes = [one for one in more_causes if one]
        causes += [] if only else self.causes(at, guest)
        try:
            yield
        except Refused as error:
            if not any(re.search(one, str(error)) for one in causes):
                raise Broken("refused without a cause: %s" % error) from None
            self.refusals += 1
            self.log("    refused: %s" % error)

    def check(self) -> None:
        """Reports the findings of the background threads."""
        if self.cluster.error:
            raise Broken(self.cluster.error)
        for guest in self.guests:
            if guest.workload and guest.workload.error:
                raise Broken("guest %s: %s" % (guest, guest.workload.error))

    def verify_guests(self) -> None:
        """Each running guest reads its whole disk."""
        for guest in self.guests:
            if guest.workload:
                with guest.workload.paused():
                    guest.workload.is_verified = False
        self.wait_for_guests()

    def wait_for_guests(self, rounds: int = 2) -> None:
        """Each guest whose disk must work has to complete new requests."""
        goals = {one: (one.workload, one.workload.rounds + rounds)
                 for one in self.guests
                 if one.workload and self.must_work(one, one.owner)}

        def problem() -> str:
            self.check()
            return " ".join("the disk of guest %s does not answer." % one
                            for one, (workload, goal) in goals.items()
                            if workload.rounds < goal)

        wait_for(problem)
        for guest, (workload, _) in goals.items():
            guest.is_holder |= not workload.is_idle
