# SPDX-License-Identifier: BSD-3-Clause
"""A step: a new guest lives through a random sequence of disasters and of
commands.  Three rules hold after each of them:

  no flushed content is lost at either site, except by --undo --yes
  the disks of the guest are from one instant
  exit status 0 means that the statement of the command is true

The content of a guest is a dictionary with the bytes of each disk, by name."""
import contextlib
import glob
import itertools
import os
import subprocess

from sites import MIB, ask, connect, duetctl, kill, wait_for

import nbd

from faults import running
from guest import BLOCK

NUMBERS = itertools.count(200)
UNDO = "mirror promote offsite --undo --yes"


def read(machine, volume, export=""):
    handle = connect(machine, volume, export)
    data = bytes(handle.pread(handle.get_size(), 0))
    handle.shutdown()
    return data


class Sequence:
    def __init__(self, world):
        self.world, self.random = world, world.random
        self.alpha, self.gamma = world.sites.alpha, world.sites.gamma
        self.prefix = "vm-%d-disk-" % next(NUMBERS)
        self.new_names = (self.prefix + str(i) for i in itertools.count())
        self.home = {}          # the content on the pair
        self.far = {}           # the content at the mirror, if it is promoted
        self.newest = []        # the newest state has one of these contents
        self.promoted = ""      # the names of the promoted copies
        self.held = None        # the name of a state, its copies and content
        self.namesakes = set()  # new volumes of the pair with promoted names
        self.added = set()      # disks that were created at the mirror
        self.is_renamed = False     # at the mirror
        self.is_returning = False   # an interrupted return must be repeated

    # ------------------------------------------------------------- looking

    def names_at(self, machine):
        paths = glob.glob("%s/conf/%s*.conf" % (machine.folder, self.prefix))
        return sorted(os.path.basename(path)[:-5] for path in paths)

    def content_at(self, machine):
        return {name: read(machine, name) for name in self.names_at(machine)}

    def rows(self):
        def listed():
            with contextlib.suppress(AssertionError):   # a node is starting
                return [ask(self.gamma, "mirror states offsite")]
            return None

        return [row for row in wait_for("the states are listed", listed)[0]
                if row["volume"].startswith(self.prefix)]

    def last_rows(self):
        rows = self.rows()
        last = max(row["state"] for row in rows)
        return [row for row in rows if row["state"] == last]

    def newest_state(self):
        """A round of the timer can let a state expire while it is read."""
        while True:
            rows = self.last_rows()
            try:
                return {row["volume"]: read(self.gamma, row["copy"],
                                            "snapshot/" + row["state"])
                        for row in rows}
            except nbd.Error:
                if rows == self.last_rows():
                    raise

    def selection(self, command):
        """Returns --volumes for the guest.  A name that two volumes have had
        must be refused, and then the copy selects the volume."""
        rows, words = self.rows(), []
        for row in self.last_rows():
            name = row["volume"]
            if any(one["volume"] == name and one["copy"] != row["copy"]
                   for one in rows):
                done = duetctl(self.gamma, "mirror %s offsite --volumes=%s"
                               % (command, name), check=False)
                assert done.returncode != 0, "%s is ambiguous" % name
                name = row["copy"]
            words.append(name)
        return "--volumes=" + ",".join(words)

    def check(self):
        assert self.content_at(self.gamma) == self.far, \
            "the mirror does not serve its last content"
        assert self.is_returning or self.content_at(self.alpha) == self.home, \
            "the pair does not serve its last content"
        assert self.far or self.newest_state() in self.newest, \
            "the newest state is outdated, or is not from one instant"
        if self.held:
            state, _, content = self.held
            assert content == {
                read(self.gamma, row["copy"], "snapshot/" + state)
                for row in self.rows() if row["held"]}, "a held state is lost"

    # -------------------------------------------------------------- faults

    def wait_until_quiet(self):
        """Interrupted commands have ended, and their tasks are finished."""
        for machine in self.world.sites.all:
            wait_for("the commands end", lambda one=machine: one.run(
                "pgrep -f 'duetct[l].* (return|promote|create|rename) '",
                check=False).returncode != 0 and not glob.glob(
                    one.folder + "/conf/*.*ing"), pause=1)
        for name in self.names_at(self.alpha):
            duetctl(self.alpha, "wait insync %s --snapshots --timeout=200"
                    % name)
        for name in self.names_at(self.gamma):
            duetctl(self.gamma, "wait serving %s --timeout=200" % name)

    def interrupt(self, machine, command, seconds):
        """Sometimes, a site fails within SECONDS of the command's start."""
        if self.random.random() < 0.6:
            return False
        with running(machine, "duetctl " + command) as process:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(self.random.uniform(0.2, seconds))
            if "return" in command and self.random.random() < 0.4:
                self.world.log("        the connection is killed")
                kill(machine, "ssh")
            else:
                self.world.reset(self.world.any_sites() if "return" in command
                                 else [self.gamma])
        self.wait_until_quiet()
        return True

    def cut_power(self):
        self.world.reset(self.world.any_sites())
        self.wait_until_quiet()

    def reinstall_mirror(self):
        """The catalog on the data disk knows the promoted volumes."""
        sites = self.world.sites
        sites.cut_power(self.gamma)
        sites.reinstall_mirror()
        self.gamma.power_on()
        if self.far:
            duetctl(self.gamma, "mirror promote offsite --volumes="
                    + self.promoted)
        sites.add_mirror(self.world.pulls())

    def repair(self):
        """Another program changes a data file while its node is stopped."""
        name = self.random.choice(list(self.home))
        changed, other = self.world.sites.hosts_of(name)
        other.run("systemctl stop duet@" + name)
        self.write(self.alpha, self.home, name)
        changed.run("systemctl stop duet@" + name)
        data, offset = self.change(self.home, name)
        with open("%s/disk/%s.img" % (changed.folder, name), "r+b") as file:
            os.pwrite(file.fileno(), data, offset)
            os.fsync(file.fileno())
        changed.run("systemctl start duet@" + name)
        assert read(self.alpha, name) == self.home[name], "the repair is lost"
        other.run("systemctl start duet@" + name)
        duetctl(other, f"wait diverged {name} --timeout=200")
        duetctl(other, f"discard {name} --yes")
        self.wait_until_quiet()

    # --------------------------------------------------------------- guests

    def change(self, content, name):
        """Changes the model.  Returns the data and its offset."""
        data, old = self.random.randbytes(BLOCK), content[name]
        offset = self.random.randrange(len(old) // BLOCK) * BLOCK
        content[name] = old[:offset] + data + old[offset + BLOCK:]
        if content is self.home and not self.far:
            self.newest.append(dict(content))
        return data, offset

    def write(self, machine, content, name):
        handle = connect(machine, name)
        handle.pwrite(*self.change(content, name))
        handle.flush()
        handle.shutdown()

    def write_at_home(self):
        for name in self.home:
            self.write(self.alpha, self.home, name)

    def write_at_mirror(self):
        for name in self.far:
            self.write(self.gamma, self.far, name)

    def create(self, machine, content, name):
        if machine is self.gamma:
            duetctl(machine, "create %s 1M --peer-via=ssh" % name)
        else:
            self.world.create(name, MIB)
        content[name] = bytes(MIB)
        self.write(machine, content, name)

    def delete(self, name):
        self.world.retry(self.alpha,
                         "delete %s --data --yes --peer-via=ssh" % name)
        self.namesakes.discard(name)
        del self.home[name]

    def rename(self, machine, content):
        old, new = self.random.choice(list(content)), next(self.new_names)
        self.world.retry(machine, "rename %s %s --peer-via=ssh" % (old, new))
        content[new] = content.pop(old)

    def rename_at_home(self):
        self.rename(self.alpha, self.home)
        self.sync()

    def rename_at_mirror(self):
        self.rename(self.gamma, self.far)
        self.is_renamed = True

    def add_at_mirror(self):
        name = next(self.new_names)
        self.create(self.gamma, self.far, name)
        self.added.add(name)

    def move(self) -> None:
        self.world.move(self.random.choice(list(self.home)))

    def lose_disk(self):
        self.delete(self.random.choice(list(self.home)))

    def reuse_name(self):
        name = self.random.choice(list(self.home))
        self.delete(name)
        self.create(self.alpha, self.home, name)
        if name in self.far:
            self.namesakes.add(name)
        self.sync()

    # ------------------------------------------------------------- commands

    def sync(self):
        world, command = self.world, self.random.choice(["sync"] * 5 +
                                                        ["verify"])
        if not self.far:
            world.run_round(command)
            self.newest = [dict(self.home)]
        elif not world.succeeds(world.starters[0],
                                "mirror %s offsite" % command):
            return
        assert self.newest_state() == self.home, \
            command + " succeeds, but no state has the content of the pair"

    def write_at_both_sites(self):
        """Both sites report that, if the pair still has the same volumes."""
        self.write_at_home()
        self.write_at_mirror()
        self.sync()
        for machine in self.gamma, self.world.starters[0]:
            assert "has written it too" in "".join(
                self.world.problems(machine)), machine.name + " is silent"

    def hold(self):
        """Ends the earlier hold, and holds the newest state."""
        if self.held:
            duetctl(self.gamma, "mirror hold offsite --undo " + self.held[1])
            assert not any(row["held"] for row in self.rows()), "still held"
        self.sync()
        duetctl(self.gamma, "mirror hold offsite " + self.selection("hold"))
        rows = [row for row in self.rows() if row["held"]]
        self.held = (rows[0]["state"],
                     "--volumes=" + ",".join(row["copy"] for row in rows),
                     set(self.home.values()))

    def promote(self):
        sites = self.world.sites
        command = "mirror promote offsite " + self.selection("promote")
        self.promoted = ",".join(row["copy"] for row in self.last_rows())
        is_lost = self.random.random() < 0.2
        if is_lost:
            self.world.log("        the pair is lost")
            sites.cut_power(*sites.source)
        if is_lost or not self.interrupt(self.gamma, command, 4) or \
                not self.names_at(self.gamma):
            duetctl(self.gamma, command)
        self.far = self.content_at(self.gamma)
        assert self.far in self.newest, \
            "the promoted content is outdated, or is not from one instant"
        self.newest = [dict(self.far)]
        self.write_at_mirror()
        if is_lost:
            for machine in sites.source:
                machine.power_on()
            self.world.wait_insync()
            self.wait_until_quiet()

    def promote_again(self):
        duetctl(self.gamma, "mirror promote offsite --volumes=" + self.promoted)

    def come_back(self):
        self.far, self.is_renamed = {}, False
        self.added.clear()
        self.namesakes.clear()

    def undo(self):
        """A disk that was added at the mirror stays there."""
        self.interrupt(self.gamma, UNDO, 4)
        duetctl(self.gamma, UNDO)
        left = self.names_at(self.gamma)
        assert len(left) == len(self.added), "still promoted: %s" % left
        for name in left:
            duetctl(self.gamma, "delete %s --data --yes" % name)
        self.come_back()
        self.sync()

    def check_interrupted_return(self):
        """If the pair serves all its disks, they are from one site."""
        names = self.names_at(self.alpha)
        if not any(ask(self.alpha, "status " + name)["snapshots"]["rollback"]
                   for name in names):
            found = set(self.content_at(self.alpha).values()) - {bytes(MIB)}
            assert found <= set(self.home.values()) or \
                found >= set(self.far.values()), "the pair has a split guest"

    def check_old_content(self):
        """A snapshot or another volume has what the return has replaced."""
        found = set()
        for name in self.names_at(self.alpha):
            found.add(read(self.alpha, name))
            for one in ask(self.alpha, "snapshot list " + name)["snapshots"]:
                if one["name"].startswith("before-return"):
                    found.add(read(self.alpha, name, "snapshot/" + one["name"]))
                    self.world.retry(self.alpha, "snapshot delete %s %s"
                                     % (one["name"], name))
        assert found >= set(self.home.values()), "the pair's content is lost"

    def send_back(self, is_final=True):
        machine, side = self.random.choice([(self.gamma, "--to=alpha"),
                                            (self.alpha, "--from=gamma")])
        command = "mirror return offsite --yes " + side
        if self.namesakes:
            assert not self.world.succeeds(machine, command), \
                "the return overwrites another volume of the same name"
            self.check()
            for name in list(self.namesakes):
                self.delete(name)
        if is_final and self.interrupt(machine, command, 8):
            self.is_returning = bool(self.names_at(self.gamma))
            if self.is_returning:
                self.check_interrupted_return()
                return
        else:
            client = None if is_final else connect(
                self.gamma, self.random.choice(list(self.far)))
            duetctl(machine, command)
            if client:
                client.shutdown()
        self.is_returning = False
        self.check_old_content()
        # A volume that the return does not know stays on the pair.
        for name in set(self.names_at(self.alpha)) - set(self.far):
            self.home[name] = None
            self.delete(name)
        self.home = dict(self.far)
        if is_final:
            self.newest = [dict(self.far)]
            self.come_back()

    def send_back_while_in_use(self):
        self.send_back(is_final=False)

    # ------------------------------------------------------------- the order

    def choose(self):
        if self.is_returning:
            return self.random.choice([self.send_back, self.write_at_mirror,
                                       self.send_back_while_in_use])
        actions = [self.write_at_home, self.sync, self.cut_power, self.repair]
        actions += [self.move] * self.world.sites.is_cluster * 3
        if not (self.added or self.is_renamed):
            actions += [self.reinstall_mirror] * (self.random.random() < 0.5)
        if not self.far:
            return self.random.choice(
                actions + [self.hold, self.hold, self.rename_at_home,
                           self.reuse_name] + [self.promote] * 9)
        actions += [self.write_at_mirror, self.promote_again, self.undo,
                    self.send_back_while_in_use] * 2 + [self.send_back] * 7
        actions += [self.lose_disk] * (len(self.home) > 1)
        if not (self.added or self.is_renamed or self.namesakes):
            actions += [self.reuse_name, self.rename_at_mirror] * 2
            actions += [self.add_at_mirror] * (len(self.far) < 3) * 2
            if set(self.home) == set(self.far):
                actions += [self.write_at_both_sites, self.rename_at_home] * 2
        return self.random.choice(actions)

    def run(self, action):
        self.world.log("    " + action.__name__)
        action()
        self.check()

    def remove_guest(self):
        """A promoted volume takes its states along when it is deleted."""
        for name in list(self.home):
            self.delete(name)
        self.world.run_round()
        for copy, name in {row["copy"]: row["volume"]
                           for row in self.rows()}.items():
            duetctl(self.gamma, "mirror promote offsite --volumes=" + copy)
            duetctl(self.gamma, "delete %s --data --yes" % name)
        assert not self.rows(), "states of the guest are left"


def disasters(world):
    sequence = Sequence(world)
    with world.calm():
        for name in itertools.islice(sequence.new_names, 2):
            sequence.create(sequence.alpha, sequence.home, name)
        sequence.run(sequence.sync)
        for _ in range(world.random.randint(8, 16)):
            sequence.run(sequence.choose())
            world.wait(4 * world.random.random())
        while sequence.far:
            sequence.run(sequence.send_back)
        sequence.remove_guest()
        world.expect_silence()


STEPS = (disasters,) * 8
