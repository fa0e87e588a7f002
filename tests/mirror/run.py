#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""A random test of a mirror on three whole hosts, with duet from $BUILD.
Guests write and verify, and rounds follow each other.  After each fault or
step, every state at the mirror must equal what the volumes contained at its
time.  A power cut drops what was not synced.  The test needs root."""
import argparse
import calendar
import contextlib
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import traceback

from sites import MIB, PATIENCE, Sites, ask, connect, wait_for

import nbd

from guest import Guest, read_disk

OPTIONS = "--interval=1min --retain=minutely=3,hourly=2"
SIZE_MAX = 24 * MIB
FILE_SYSTEMS = ["ext4", "xfs"]


class World:
    def __init__(self, seed, file_system, pause):
        self.random = random.Random(seed)
        self.sites = Sites("dead=3000", "proxy-timeout=3000", disk_mib=512,
                           file_system=file_system)
        self.pause = pause              # scales all times without a step
        self.guests = []
        for names, size in ((["vm-100-disk-0", "vm-100-disk-1"], 4 * MIB),
                            (["large"], 16 * MIB)):
            for name in names:
                self.sites.create(name, size)
            self.guests.append(Guest(names, size, self.sites.alpha,
                                     self.random.random()))
        self.seen = set()               # all states that were checked
        self.saved = {}                 # the user's snapshot of each disk
        self.is_calm = False            # no rounds in the background
        self.starters = self.sites.add_mirror(self.random.random() < 0.5,
                                              OPTIONS)
        threading.Thread(target=self.run_rounds, daemon=True).start()

    def log(self, text):
        print(time.strftime("%T"), text, flush=True)

    def sync(self, command="sync"):
        return random.choice(self.starters).run(
            "duetctl mirror %s offsite" % command, check=False,
            timeout=PATIENCE)

    def run_rounds(self):
        while True:
            time.sleep(2 * random.random())
            if not self.is_calm:
                with contextlib.suppress(AssertionError):   # a host is off
                    self.sync()

    def wait(self, seconds):
        time.sleep(seconds * self.pause)

    @contextlib.contextmanager
    def calm(self):
        """No guest writes, and the test starts no round in the background."""
        was_calm, self.is_calm = self.is_calm, True
        with self.guests[0].stopped(), self.guests[1].stopped():
            yield
        self.is_calm = was_calm

    def reset(self, machines):
        """Cuts the power of MACHINES, and boots them in any order.  If they
        include a host of the pair, the guests must be stopped."""
        self.log("    power cut of " + " ".join(one.name for one in machines))
        self.sites.cut_power(*machines)
        for machine in self.random.sample(machines, len(machines)):
            machine.power_on()
        for machine in self.sites.pair:
            for volume in self.volumes():
                machine.run("duetctl wait insync %s --timeout=90" % volume)

    def any_sites(self):
        sites = self.sites
        return self.random.choice([[sites.gamma], sites.pair, sites.all])

    def volumes(self):
        return [name for guest in self.guests for name in guest.names]

    def choose_disk(self):
        guest = self.random.choice(self.guests)
        return guest, self.random.randrange(len(guest.disks))

    def primary(self, volume):
        def serving():
            return [one for one in self.sites.pair
                    if ask(one, "status " + volume)["serving"]]
        wait_for("a node serves " + volume, serving)
        return serving()[0]

    def retry(self, machine, command):
        """A command can meet a snapshot of the mirror, and has to wait."""
        wait_for(command, lambda: machine.run(
            "duetctl " + command, check=False).returncode == 0)

    def heal(self):
        for machine in self.sites.pair:
            for volume in self.volumes():
                machine.run("duetctl wait insync %s --snapshots --timeout=90"
                            % volume)
        for guest in self.guests:
            count = len(guest.history)
            wait_for("the guest writes",
                     lambda: guest.error or len(guest.history) > count + 1)
            assert not guest.error, guest.error

    def states(self):
        """Returns {guest: {time: [copy of each disk]}}."""
        found = {guest: {} for guest in self.guests}
        listed = []

        def answers():
            with contextlib.suppress(AssertionError):   # a node is starting
                listed[:] = ask(self.sites.gamma, "mirror states offsite")
                return True

        wait_for("the mirror lists its states", answers)
        for state in sorted(listed, key=lambda one: one["copy"]):
            guest, = (one for one in self.guests
                      if state["copy"].split(".")[1] in one.first_names)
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

    def check(self):
        for guest, states in self.states().items():
            for name, copies in states.items():
                at = calendar.timegm(time.strptime(name, "%Y-%m-%dT%H:%M:%SZ"))
                found = self.read_state(guest, name, copies)
                assert found is None or guest.had(found, at), \
                    "%s never had the state %s" % (guest.names, name)
                self.seen.add((guest, name))


# -------------------------------------------------------------------- steps

def burst(world):
    """The next round takes longer than the time between two checkpoints."""
    world.guests[-1].burst = world.random.randint(20, 120)
    wait_for("the burst ends", lambda: not world.guests[-1].burst)
    world.wait(8 * world.random.random())


def kill_round(world):
    machine = world.random.choice(world.sites.all)
    machine.run("pkill -KILL -x " + world.random.choice(["duetctl", "ssh"]),
                check=False)


def kill_nodes(world):
    machine = world.random.choice(world.sites.all)
    machine.run("pkill -KILL -x nbdkit", check=False)


def cut_line(world):
    world.sites.set_line(False)
    world.wait(world.random.choice([2, 5, 25]))
    world.sites.set_line(True)


def cut_mirror_power(world):
    world.sites.cut_power(world.sites.gamma)
    world.sites.gamma.power_on()


def cut_host_power(world):
    """The mirror continues with the other host.  Sometimes, the host returns
    with a new disk."""
    lost, other = world.random.sample(world.sites.pair, 2)
    moved = [guest for guest in world.guests if guest.machine is lost]
    for guest in moved:
        guest.has_lost_host = True
    world.sites.cut_power(lost)
    for guest in moved:
        for name in guest.names:
            world.retry(other, "take --fence " + name)
        guest.machine = other
    if world.random.random() < 0.5:
        for name in world.volumes():
            other.run("duetctl wait serving %s --timeout=90" % name)
        catch_up(world)
        if world.random.random() < 0.5:
            world.log("    new disk")
            for name in os.listdir(lost.folder + "/disk"):
                path = lost.folder + "/disk/" + name
                (shutil.rmtree if os.path.isdir(path) else os.remove)(path)
    lost.power_on()
    world.heal()
    for guest in moved:
        with guest.stopped():
            guest.has_lost_host = False


def fill_mirror_disk(world):
    """Rounds fail meanwhile, and the states stay."""
    gamma = world.sites.gamma
    with open(gamma.folder + "/disk/filler", "wb") as file:
        room = os.fstatvfs(file.fileno())
        with contextlib.suppress(OSError):
            os.posix_fallocate(file.fileno(), 0,
                               room.f_bavail * room.f_frsize - MIB // 8)
        burst(world)
        world.log("    " + " ".join(world.sync().stdout.split())[:300])
        world.check()
        os.remove(file.name)


def switch_over(world):
    world.retry(world.sites.alpha,
                "switchover " + world.random.choice(world.volumes()))


def resize(world):
    guest, index = world.choose_disk()
    name, disk = guest.names[index], guest.disks[index]
    if disk.size < SIZE_MAX:
        with guest.stopped():
            disk.size += MIB
            with guest.change():
                world.retry(world.primary(name),
                            "resize %d %s" % (disk.size, name))


def roll_back(world):
    """Creates a snapshot of a disk, or rolls back to it and deletes it."""
    guest, index = world.choose_disk()
    name = guest.names[index]
    with guest.stopped():
        machine = world.primary(name)
        if (guest, index) not in world.saved:
            world.saved[guest, index] = guest.disks[index].copy()
            machine.run("duetctl snapshot create saved " + name)
            return
        guest.disks[index] = world.saved.pop((guest, index))
        with guest.change():
            undo = machine.run("duetctl snapshot rollback saved " + name)
    for snapshot in "saved", undo.stdout.split()[-1]:
        machine.run("duetctl snapshot delete %s %s" % (snapshot, name))


def rename(world):
    guest = world.guests[-1]
    new = "renamed-%d" % len(guest.history)
    with guest.stopped():
        world.retry(world.sites.alpha,
                    "rename %s %s --peer-via=ssh" % (guest.names[0], new))
        guest.names[0] = new


def change_direction(world):
    was_calm, world.is_calm = world.is_calm, True
    world.starters = world.sites.add_mirror(len(world.starters) > 1, OPTIONS)
    world.is_calm = was_calm


def run_round(world, command="sync"):
    def succeeds():
        done = world.sync(command)
        assert done.returncode != 5, done.stdout
        if done.returncode != 0:
            world.log("    " + " ".join(done.stdout.split())[:300])
        return done.returncode == 0

    wait_for("a round succeeds", succeeds)


def check_newest(world):
    for guest, states in world.states().items():
        assert states, "the mirror has no state of %s" % guest.names
        name = max(states)
        assert world.read_state(guest, name, states[name]) in (
            guest.fingerprint(), None), "the newest state is old"


def catch_up(world, command="sync"):
    """A round succeeds, and its state has the last write of each guest."""
    with world.calm():
        run_round(world, command)
        check_newest(world)


def verify(world):
    catch_up(world, "verify")


# --------------------------------------------- power cuts of whole sites

@contextlib.contextmanager
def running(machine, line):
    """Yields the process of a command that may lose its power."""
    process = subprocess.Popen(
        machine.inside("bash", "-c", line), stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    yield process
    process.wait(PATIENCE)


def cut_in_round(world):
    """The power fails when a random part of the changes has been sent."""
    world.is_calm = True
    world.guests[-1].burst = 24
    wait_for("the burst ends", lambda: not world.guests[-1].burst)
    with world.calm():
        goal = world.sites.sent_bytes() + world.random.uniform(0.2, 5) * MIB
        with running(world.random.choice(world.starters),
                     "duetctl mirror sync offsite") as process:
            wait_for("the round sends", lambda: process.poll() is not None
                     or world.sites.sent_bytes() > goal)
            world.reset(world.any_sites())
    world.is_calm = False


def cut_after_round(world):
    """The state that a round has reported survives."""
    with world.calm():
        run_round(world)
        world.reset(world.random.choice([[world.sites.gamma], world.sites.all]))
        check_newest(world)


def check_timers(world):
    for machine in world.starters:
        machine.run("systemctl is-system-running --wait; "
                    "systemctl is-active duet-mirror@offsite.timer")


def cut_after_command(world):
    """The result of a command survives, and the rounds continue."""
    step = world.random.choice([resize, roll_back, rename, change_direction])
    world.log("    " + step.__name__)
    with world.calm():
        step(world)
        world.reset(world.sites.all)
        check_timers(world)
        catch_up(world)


def cut_in_add(world):
    """After the boot, the rounds continue without a command, in the old or in
    the new direction."""
    def succeeds(machine):
        return machine.run(
            "systemctl is-active duet-mirror@offsite.timer && "
            "duetctl mirror sync offsite", check=False,
            timeout=PATIENCE).returncode == 0

    with world.calm():
        pulls = len(world.starters) > 1
        with running(*world.sites.add_command(pulls, OPTIONS)) as process:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(world.random.uniform(0, 3) ** 2)
            world.reset(world.any_sites())
        wait_for("a round succeeds", lambda: any(map(succeeds,
                                                     world.sites.all)))
        check_newest(world)
        world.starters = world.sites.add_mirror(pulls, OPTIONS)


STEPS = (kill_round, kill_nodes, cut_line, cut_mirror_power, cut_host_power,
         switch_over, resize, resize, roll_back, roll_back, roll_back, rename,
         change_direction, fill_mirror_disk, catch_up, verify,
         cut_in_round, cut_after_round, cut_after_command, cut_in_add)


def play(world, arguments):
    steps = [one for one in STEPS if one.__name__ in arguments.only]
    end = time.monotonic() + arguments.seconds
    plan = [next(one for one in STEPS if one.__name__ == name)
            for name in arguments.plan]
    deck, count = plan[::-1], 0
    while deck if plan else time.monotonic() < end and count < arguments.steps:
        deck = deck or world.random.sample(steps, len(steps))
        has_burst = not plan and world.random.random() < 0.3
        for step in [burst] * has_burst + [deck.pop()]:
            world.log(step.__name__)
            step(world)
        world.heal()
        world.check()
        world.wait(3 * world.random.random())
        count += 1
    verify(world)
    world.check()
    return count


def show_stacks(machine):
    """Shows where a round waits, if one is running."""
    print(machine.run("""ps -e -o pid,etimes,wchan:20,args
        for pid in $(pgrep -x duetctl) $(pgrep -x duetctl > /dev/null &&
                                         pgrep -x nbdkit); do
          gdb -q -batch -p $pid -ex "thread apply all bt 12" 2>&1 | grep ^[#T]
        done""", check=False, timeout=PATIENCE).stdout)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--steps", type=int, default=sys.maxsize)
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 6))
    names = sorted({one.__name__ for one in STEPS})
    parser.add_argument("--only", nargs="+", choices=names, default=names,
                        metavar="STEP", help="only these of: %(choices)s")
    parser.add_argument("--plan", nargs="+", choices=names, default=[],
                        metavar="STEP", help="instead of random steps, these "
                        "in this order, with short pauses")
    parser.add_argument("--file-system", choices=FILE_SYSTEMS,
                        help="of all disks; by default, odd seeds have xfs")
    arguments = parser.parse_args()
    file_system = arguments.file_system or FILE_SYSTEMS[arguments.seed % 2]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print("seed %d, on %s" % (arguments.seed, file_system), flush=True)
    world = World(arguments.seed, file_system, 0.1 if arguments.plan else 1)
    try:
        count = play(world, arguments)
    except (Exception, KeyboardInterrupt):
        traceback.print_exc()
        for machine in world.sites.all:
            print("== %s\n%s" % (machine.name, machine.journal("-n", "60")))
            print(machine.run("duetctl list", check=False).stdout)
            show_stacks(machine)
        print("failed: seed %d" % arguments.seed)
        return 1
    world.log("seed %d: %d steps, and all %d states were right"
              % (arguments.seed, count, len(world.seen)))
    return 0


sys.exit(main())
