# SPDX-License-Identifier: BSD-3-Clause
"""The sites, their guests, and the checks that follow each step."""
import collections
import contextlib
import random
import threading
import time

from sites import MIB, PATIENCE, Sites, ask, connect, duetctl, wait_for

import nbd

from guest import Guest, read_disk
from host import Host
from promises import SLACK, Promises, State, time_of

INTERVAL = 60
DIFFERENT = 5                   # the exit status for damaged data


class World:
    def __init__(self, seed, file_system, pause, is_cluster):
        self.random = random.Random(seed)
        self.sites = Sites("dead=8000", "proxy-timeout=8000", disk_mib=768,
                           file_system=file_system, is_cluster=is_cluster)
        self.pause = pause              # scales all times without a step
        self.guests = []
        for names, size in ((["vm-100-disk-0", "vm-100-disk-1"], 4 * MIB),
                            (["large"], 16 * MIB)):
            for name in names:
                self.create(name, size)
            self.guests.append(Guest(names, size, self.sites.alpha,
                                     self.random.random()))
        for guest in self.guests:
            guest.start()
        self.deleted = []               # guests whose volume is deleted
        self.promises = collections.defaultdict(Promises)   # by guest
        self.rules = {"minutely": 4, "hourly": 2, "daily": 2}
        self.wrong_clock_since = None
        self.in_round = threading.Lock()
        self.saved = {}                 # the user's snapshot of each disk
        self.is_calm = False            # no rounds in the background
        self.starters = self.sites.add_mirror(self.random.random() < 0.5,
                                              self.options())
        threading.Thread(target=self.run_rounds, daemon=True).start()

    def log(self, text):
        print(time.strftime("%T"), text, flush=True)

    def options(self, **rules):
        return "--interval=%d --retain=%s" % (INTERVAL, ",".join(
            "%s=%d" % rule for rule in dict(self.rules, **rules).items()))

    def pulls(self):
        return self.starters == [self.sites.gamma]

    def running_starters(self):
        return [one for one in self.starters if one.process.poll() is None]

    def run_rounds(self):
        while True:
            time.sleep(12 * random.random())
            # A fault can make the round fail.
            with self.in_round, contextlib.suppress(AssertionError):
                if not self.is_calm and (machines := self.running_starters()):
                    duetctl(random.choice(machines), "mirror sync offsite")

    def wait(self, seconds):
        time.sleep(seconds * self.pause)

    @contextlib.contextmanager
    def calm(self):
        """No guest writes, and the test starts no round in the background."""
        was_calm, self.is_calm = self.is_calm, True
        with self.guests[0].stopped(), self.guests[1].stopped():
            with self.in_round:
                pass
            yield
        self.is_calm = was_calm

    def reset(self, machines):
        """Cuts the power of MACHINES, and boots them in any order.  If they
        include a host of the source, the guests must be stopped."""
        self.log("    power cut of " + " ".join(one.name for one in machines))
        self.sites.cut_power(*machines)
        for machine in self.random.sample(machines, len(machines)):
            machine.power_on()
        self.wait_insync()

    def wait_insync(self, options=""):
        for volume in self.volumes():
            for machine in self.sites.hosts_of(volume):
                duetctl(machine, "wait insync %s --timeout=%d %s"
                        % (volume, PATIENCE - 10, options))

    def any_sites(self):
        sites = self.sites
        return self.random.choice([[sites.gamma], sites.source, sites.all])

    def volumes(self):
        return [name for guest in self.guests for name in guest.names]

    def choose_disk(self):
        guest = self.random.choice(self.guests)
        return guest, self.random.randrange(len(guest.disks))

    def create(self, name: str, size: int) -> None:
        """In a cluster, the disks of a guest need not share a host."""
        options = ""
        if self.sites.is_cluster:
            options = "--to=" + ",".join(
                one.name for one in self.random.sample(self.sites.source, 2))
        self.sites.create(name, size, options)

    def move(self, volume: str, old: Host | None = None) -> None:
        """Moves the copy on OLD, or any copy, with a command on any host."""
        hosts, running = self.sites.hosts_of(volume), self.sites.running_hosts()
        old = old or self.random.choice(hosts)
        new = self.random.choice([one for one in running if one not in hosts])
        command = "move %s --from=%s --to=%s" % (volume, old.name, new.name)
        self.log("    " + command)
        duetctl(self.random.choice(running), command)
        assert set(self.sites.hosts_of(volume)) == {new, *hosts} - {old}, \
            "%s has not moved" % volume

    def host_for(self, volume):
        """Returns a host that takes the commands for the primary of VOLUME."""
        def serving():
            return [one for one in self.sites.hosts_of(volume)
                    if ask(one, "status " + volume)["serving"]]
        wait_for("a node serves " + volume, serving)
        if self.sites.is_cluster:
            return self.random.choice(self.sites.source)
        return serving()[0]

    def retry(self, machine, command):
        """A command can meet a snapshot of the mirror, and has to wait."""
        wait_for(command, lambda: self.succeeds(machine, command), pause=2)

    def succeeds(self, machine, command):
        done = duetctl(machine, command, check=False)
        assert done.returncode != DIFFERENT, done.stdout
        if done.returncode != 0:
            self.log("    " + " ".join(done.stdout.split())[:300])
        return done.returncode == 0

    def heal(self):
        self.wait_insync("--snapshots")
        for guest in self.guests:
            count = len(guest.history)
            wait_for("the guest writes",
                     lambda: guest.error or len(guest.history) > count + 1)
            assert not guest.error, guest.error

    def run_round(self, command="sync"):
        self.retry(self.random.choice(self.running_starters()),
                   "mirror %s offsite" % command)

    # ---------------------------------------------------------------- states

    def states(self):
        """Returns {guest: {name: [copy of each disk]}}, oldest state first."""
        found = {guest: {} for guest in self.guests + self.deleted}
        lists = []

        def is_stable():
            with contextlib.suppress(AssertionError):   # a node is starting
                lists.append(ask(self.sites.gamma, "mirror states offsite"))
            return len(lists) > 1 and lists[-1] == lists[-2]

        wait_for("the mirror lists its states", is_stable)
        for state in sorted(lists[-1], key=lambda one: one["volume"]):
            guest, = (one for one in found if state["volume"] in one.all_names)
            found[guest].setdefault(state["state"], []).append(state["copy"])
        return found

    def read_state(self, guest, name, copies):
        """Returns None if the state has expired meanwhile."""
        try:
            found = tuple(read_disk(connect(self.sites.gamma, copy,
                                            "snapshot/" + name)).fingerprint()
                          for copy in copies)
            assert len(found) == len(guest.disks), "a part of " + name
            return found
        except (nbd.Error, AssertionError):
            if name in self.states()[guest]:
                raise
        return None

    def check_content(self, guest, name, copies):
        found = self.read_state(guest, name, copies)
        known = self.promises[guest].states
        if found and name not in known:
            since = self.wrong_clock_since or time_of(name)
            until = time.time() if self.wrong_clock_since else since + SLACK
            assert guest.had(found, since, until), \
                "%s never had the state %s" % (guest.names, name)
            known[name] = State(found, since)
        assert not found or found == known[name].fingerprint, \
            "the state %s of %s has changed" % (name, guest.names)

    def broken_promises(self, reads_all=True):
        """Reads the new states, and all or some of the others."""
        broken = []
        for guest, states in self.states().items():
            promises = self.promises[guest]
            for name, copies in states.items():
                if reads_all or name not in promises.states or \
                        random.randrange(len(states)) < 2:
                    self.check_content(guest, name, copies)
            broken += ["%s: %s" % (guest.names[0], one)
                       for one in promises.update(list(states), self.rules)]
        return broken

    def check(self, reads_all=True):
        broken = self.broken_promises(reads_all)
        assert not broken, "promised states are gone: " + ", ".join(broken)

    def check_newest(self):
        found = self.states()
        for guest in self.guests:
            assert found[guest], "the mirror has no state of %s" % guest.names
            assert self.read_state(guest, *found[guest].popitem()) in (
                guest.fingerprint(), None), \
                "the newest state differs from %s" % guest.names

    # --------------------------------------------------------------- reports

    def problems(self, machine, later=0):
        """Returns what the monitor reports of the mirror, LATER seconds from
        now.  Problems of the copies' nodes do not count."""
        said = machine.run("faketime -m --exclude-monotonic -f +%d duetctl "
                           "monitor" % later, check=False,
                           timeout=PATIENCE).stdout
        return [line for line in said.splitlines()
                if "mirror is late" in line or "states at risk" in line]

    def expect_report(self, since):
        """A promise was broken at SINCE.  Only the timers run rounds.  On a
        busy machine, a round that has begun in time may end."""
        def is_reported():
            is_over = time.time() > since + 2 * INTERVAL
            for machine in self.starters if is_over else []:
                wait_for("the round ends", lambda: "duet-mirror" not in
                         machine.run("systemctl list-jobs").stdout, pause=2)
            found = [line for line in self.problems(self.sites.gamma)
                     if "states at risk" in line]
            assert found or not is_over, "no report within two intervals"
            return found

        self.log("    " + wait_for("a report", is_reported, pause=5)[0][:200])

    def expect_silence(self):
        """A host that connects learns the result of a round with its own."""
        for machine in self.starters:
            self.retry(machine, "mirror sync offsite")
        for machine in self.sites.all:
            found = self.problems(machine)
            assert not found, "%s reports %s" % (machine.name, found)
