# SPDX-License-Identifier: BSD-3-Clause
"""Steps: what administrators do to a mirror, on purpose or by mistake."""
import contextlib
import os
import subprocess
import time

from sites import MIB, ask, connect, duetctl, erase_disk, set_clock

from faults import burst, catch_up, cut_in
from guest import Guest, read_disk

DAY = 24 * 3600


@contextlib.contextmanager
def mirror_off(world):
    world.sites.cut_power(world.sites.gamma)
    yield world.sites.gamma
    world.sites.gamma.power_on()


def add_again(world, options=""):
    world.sites.add_mirror(world.pulls(), options)


def write_some(world):
    for guest in world.guests:
        guest.write_each_disk()


# ------------------------------------------------------ the mirror's machine

def new_name(world):
    return "mirror%d" % world.random.randrange(1000)


def reinstall(world):
    """The data disk is enough to recover, or to continue with differences."""
    with world.calm():
        catch_up(world)
        world.check(reads_all=False)
        with mirror_off(world) as gamma:
            world.sites.reinstall_mirror()
            gamma.name = world.random.choice([gamma.name, new_name(world)])
        if world.random.random() < 0.4:
            promote_and_undo(world)
        before = world.sites.sent_bytes()
        add_again(world)
        catch_up(world)
        world.check()
        sent = world.sites.sent_bytes() - before
        assert sent < 2 * MIB, "%d bytes were sent again" % sent


def rename_machine(world):
    """The rounds continue without a command.  An earlier promotion has left a
    pair.conf, which the administrator corrects."""
    gamma, name = world.sites.gamma, new_name(world)
    gamma.run("""echo {0} > /etc/hostname; sync /etc/hostname
        conf=/etc/duet/pair.conf
        [ ! -e $conf ] ||
          {{ sed -i 's/^node=[^ ]*/node={0}/' $conf; sync $conf /etc/duet; }}
        """.format(name))
    with mirror_off(world):
        gamma.name = name
    catch_up(world)


def wrong_clock(world):
    """The clock of one machine jumps before each round, and is corrected."""
    machine = world.random.choice(world.sites.all + [world.sites.gamma] * 3)
    start = world.random.choice([-400 * DAY, -9 * DAY, -90, DAY, 400 * DAY])
    jump = world.random.choice([0, DAY if start > 0 else -DAY])
    world.log("    %s: %+d s, %+d s each round" % (machine.name, start, jump))
    with world.calm():
        catch_up(world)
        world.check(reads_all=False)
        world.wrong_clock_since = time.time()
        for seconds in [start + i * jump for i in range(3)] + [0]:
            set_clock(machine, seconds)
            write_some(world)
            catch_up(world)
            world.check(reads_all=False)
        world.expect_silence()
        world.check(reads_all=False)
        world.wrong_clock_since = None


# --------------------------------------------------------- the mirror's disk

def accept_loss(world):
    """The loss is reported.  Then "add" lets the mirror continue silently."""
    world.expect_report(time.time())
    add_again(world)
    write_some(world)
    catch_up(world)
    world.log("    lost: %d promised states" % len(world.broken_promises()))
    world.expect_silence()


def new_disk(world):
    with world.calm():
        world.expect_silence()
        world.check(reads_all=False)
        with mirror_off(world) as gamma:
            erase_disk(gamma)
        accept_loss(world)
        world.deleted.clear()


def restored_disk(world):
    """All files of the data disk return from an older backup."""
    disk, backup = world.sites.gamma.folder + "/disk", world.sites.folder + "/b"
    with world.calm():
        with mirror_off(world):
            subprocess.run(["cp", "-a", disk, backup], check=True)
        write_some(world)
        world.expect_silence()
        world.check(reads_all=False)
        with mirror_off(world) as gamma:
            erase_disk(gamma)
            subprocess.run(["cp", "-aT", backup, disk], check=True)
            subprocess.run(["rm", "-r", backup], check=True)
        accept_loss(world)


def damaged_catalog(world):
    with world.calm():
        catch_up(world)
        with mirror_off(world) as gamma:
            os.truncate(gamma.folder + "/disk/offsite.mirror/catalog.json", 99)
        world.expect_silence()


def full_disk(world):
    """Rounds fail meanwhile.  The states stay, and can be promoted."""
    catch_up(world)
    with open(world.sites.gamma.folder + "/disk/filler", "wb") as file:
        room = os.fstatvfs(file.fileno())
        with contextlib.suppress(OSError):
            os.posix_fallocate(file.fileno(), 0,
                               room.f_bavail * room.f_frsize - MIB // 8)
    burst(world)
    with world.calm():
        world.succeeds(world.starters[0], "mirror sync offsite")
        world.check()
        promote(world, world.guests[-1])
        os.remove(file.name)
        duetctl(world.sites.gamma, "mirror promote offsite --undo --yes")


# ------------------------------------------------------------------ settings

def other_options(world):
    """Without --yes, no option deletes a state that the old rules keep."""
    with world.calm():
        add_again(world, "--rate=%dM" % world.random.randint(5, 50))
        catch_up(world)
        world.check(reads_all=False)
        count = world.random.randint(2, 8)
        machine, line = world.sites.add_command(world.pulls(),
                                                world.options(minutely=count))
        done = duetctl(machine, line.split(" ", 1)[1], check=False)
        if done.returncode != 0:
            assert count < world.rules["minutely"] and "--yes" in done.stdout, \
                done.stdout
            catch_up(world)
            world.check(reads_all=False)
            add_again(world, world.options(minutely=count) + " --yes")
        # A longer retention cannot bring back what has just expired.
        world.rules["minutely"] = min(count, world.rules["minutely"])
        world.check(reads_all=False)
        world.rules["minutely"] = count


def hold(world):
    """Holds the newest state of a guest, and ends its earlier hold."""
    guest = world.random.choice(world.guests)
    promises = world.promises[guest]
    command = "mirror hold offsite --volumes=" + ",".join(guest.names)
    with world.calm():
        catch_up(world)
        world.check(reads_all=False)
        for name, state in promises.states.items():
            if state.is_held and name in promises.listed:
                duetctl(world.sites.gamma, command + " --undo --state=" + name)
            state.is_held = False
        name = duetctl(world.sites.gamma, command).stdout.split()[3]
        world.check(reads_all=False)
        promises.states[name].is_held = True


def delete_volume(world):
    """Its last state outlasts the test, whatever the later steps do."""
    if world.deleted:
        return
    name = "spare-%d" % len(world.promises)
    guest = Guest([name], MIB, world.sites.alpha, world.random.random())
    with world.calm():
        world.create(name, MIB)
        world.deleted.append(guest)
        guest.write_each_disk()
        world.run_round()
        world.check(reads_all=False)
        world.retry(world.sites.alpha,
                    "delete %s --data --yes --peer-via=ssh" % name)
        world.run_round()


def second_pair(world):
    """Another pair has a volume of the same name, and needs its own mirror."""
    gamma, name = world.sites.gamma, world.volumes()[0]
    with world.calm():
        catch_up(world)
        zeta = world.sites.boot_zeta()
        duetctl(zeta, "create %s 1M" % name)
        machine, side = world.random.choice([(zeta, "--to=gamma"),
                                             (gamma, "--from=192.0.2.6")])
        done = duetctl(machine, "mirror add offsite " + side, check=False)
        assert done.returncode != 0 and "another source" in done.stdout, \
            "a second pair is not refused: " + done.stdout
        duetctl(zeta, "mirror remove offsite")
        duetctl(machine, "mirror add second " + side)
        world.retry(machine, "mirror sync second")
        assert ask(gamma, "mirror states second"), "no state of the second pair"
        duetctl(zeta, "mirror remove second")
        duetctl(gamma, "mirror remove second --data --yes")
        duetctl(zeta, "delete %s --data --yes" % name)
        world.sites.cut_power(zeta)
        catch_up(world)


# ------------------------------------------------------------------ recovery

def promote(world, guest, older=False, cuts=False):
    """Promotes the guest's newest state, or its oldest one, which is the first
    of a day and cannot expire meanwhile.  Returns the disks."""
    gamma, promises = world.sites.gamma, world.promises[guest]
    command = "mirror promote offsite --volumes=" + ",".join(guest.names)
    if older:
        command += " --state=" + promises.listed[0]
    world.log("    " + command)
    if cuts:
        cut_in(world, gamma, "duetctl " + command, [gamma])
    promoted = {os.path.exists("%s/conf/%s.conf" % (gamma.folder, name))
                for name in guest.names}
    assert len(promoted) == 1, "only a part of the guest is promoted"
    if not promoted.pop():
        duetctl(gamma, command)
    world.check(reads_all=False)
    disks = [read_disk(connect(gamma, name)) for name in guest.names]
    name = promises.listed[0 if older else -1]
    assert tuple(disk.fingerprint() for disk in disks) == \
        promises.states[name].fingerprint, "the volumes differ from " + name
    return disks


def promote_any(world, guest):
    return promote(world, guest, older=world.random.random() < 0.5,
                   cuts=world.random.random() < 0.5)


def promote_and_undo(world):
    guest = world.random.choice(world.guests)
    trial = Guest(guest.names, 0, world.sites.gamma, world.random.random())
    trial.disks = promote(world, guest)
    trial.write_each_disk()
    world.retry(world.sites.gamma, "mirror promote offsite --undo --yes")


def mistaken_promotion(world):
    """A promotion is undone, and the rounds continue."""
    gamma, undo = world.sites.gamma, "mirror promote offsite --undo --yes"
    with world.calm():
        catch_up(world)
        world.check(reads_all=False)
        promote_any(world, world.random.choice(world.guests))
        if world.random.random() < 0.5:
            cut_in(world, gamma, "duetctl " + undo, [gamma])
        world.retry(gamma, undo)
        write_some(world)
        catch_up(world)
        world.expect_silence()


def promote_and_return(world):
    """A guest runs at the mirror.  The pair may lose one of its disks."""
    sites, guest = world.sites, world.random.choice(world.guests)
    with world.calm():
        catch_up(world)
        world.check(reads_all=False)
        guest.disks = promote_any(world, guest)
        home, guest.machine = guest.machine, sites.gamma
        write_some(world)
        if world.random.random() < 0.5:
            world.log("    the pair loses " + guest.names[0])
            world.saved.pop((guest, 0), None)
            world.retry(sites.alpha, "delete %s --data --yes --peer-via=ssh"
                        % guest.names[0])
        machine, side = world.random.choice([(sites.gamma, "--to=" + home.name),
                                             (home, "--from=gamma")])
        said = duetctl(machine, "mirror return offsite --yes " + side).stdout
        for words in map(str.split, said.splitlines()):
            if words[1:3] == ["the", "snapshot"]:
                world.retry(home, "snapshot delete %s %s"
                            % (words[3], words[0].rstrip(":")))
        guest.machine = home
        write_some(world)
        catch_up(world)
        world.expect_silence()


STEPS = (reinstall, rename_machine, wrong_clock, wrong_clock, new_disk,
         restored_disk, damaged_catalog, full_disk, other_options, hold,
         delete_volume, second_pair, mistaken_promotion, promote_and_return)
