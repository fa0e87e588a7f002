# SPDX-License-Identifier: BSD-3-Clause
"""The test hosts: a source on a switch, and gamma behind a line with 20 Mbit/s
and a round trip of 30 ms.  The source is the pair alpha and beta, or a cluster
that also has delta and epsilon.  Importing this module restarts the program in
a mount namespace of its own."""
import atexit
import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

if os.environ.get("DUET_OWN_MOUNTS") != "1":
    os.environ["DUET_OWN_MOUNTS"] = "1"
    os.execvp("unshare", ["unshare", "--mount", "--propagation", "private",
                          sys.executable, "-B"] + sys.argv)
sys.path.append(os.path.dirname(os.path.realpath(__file__)) + "/../proxmox")

import nbd                                                      # noqa: E402

import host                                                     # noqa: E402

LINE_BITS = 20 * 10 ** 6        # per second
DELAY_MS = 15                   # in each direction
MIB = 1 << 20
PATIENCE = 300
NAMES = ("alpha", "beta", "gamma", "delta", "epsilon", "zeta")
ADDRESSES = {name: "192.0.2.%d" % i for i, name in enumerate(NAMES, 1)}


def wait_for(what, condition, pause=0.2):
    end = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < end, "not within %d s: %s" % (PATIENCE, what)
        time.sleep(pause)
    return result


def duetctl(machine, command, **options):
    return machine.run("duetctl " + command, timeout=PATIENCE,
                       stdin=subprocess.DEVNULL, **options)


def ask(machine, command):
    """Returns the JSON output of a duetctl command."""
    return json.loads(duetctl(machine, command + " --json",
                              stderr=subprocess.DEVNULL).stdout)


def connect(machine, volume, export=""):
    disk = nbd.NBD()
    disk.set_export_name(export)
    disk.add_meta_context(nbd.CONTEXT_BASE_ALLOCATION)
    disk.connect_unix(machine.path("/run/duetproxy/%s.sock" % volume))
    return disk


def placement(machine: host.Host, volume: str) -> tuple[int, list[str]]:
    """Returns the serial number and the hosts in the file on MACHINE."""
    path = "%s/conf/%s.conf" % (machine.folder, volume)
    with open(path, encoding="utf-8") as file:
        (names, serial), = re.findall(r"(?m)^placement=(.*)/\w+\.(\d+)$",
                                      file.read())
    return int(serial), names.split(",")


def kill(machine, program):
    """Kills the processes of this test host that run PROGRAM."""
    for path in glob.glob(machine.path("/proc/[0-9]*/comm")):
        with contextlib.suppress(OSError), open(path) as file:
            if file.read().strip() == program:
                machine.run("kill -KILL " + path.split("/")[-2], check=False)


def erase_disk(machine):
    """The host must be off."""
    host.shell('find "$1/disk/" -mindepth 1 -delete', machine.folder)


def set_clock(machine, seconds):
    """duetctl sees a clock that is wrong by SECONDS: in a shell, behind ssh and
    in the mirror's unit.  /usr/sbin precedes /usr/bin in the search path."""
    library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    machine.run("""set -e
        install /dev/stdin /usr/sbin/duetctl.new
        sync /usr/sbin/duetctl.new
        mv /usr/sbin/duetctl{.new,}
        sync /usr/sbin
        unit=systemd/system/duet-mirror@.service
        [ ! -e /run/$unit ] || exit 0
        sed s,/usr/bin/,/usr/sbin/, /usr/lib/$unit > /run/$unit
        systemctl daemon-reload""", input='#!/bin/sh\n%s exec %s "$@"\n' % (
        "FAKETIME=%+d FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 "
        "LD_PRELOAD=%s" % (seconds, library) if seconds else "",
        "/usr/bin/duetctl"))


class Sites:
    def __init__(self, *lines, disk_mib=1024, file_system="ext4",
                 far_cpus=frozenset(), is_cluster=False):
        """LINES are added to pair.conf.  If FAR_CPUS is given, gamma and the
        line run there, and all else runs on the other processors."""
        folder = self.folder = tempfile.mkdtemp(prefix="duet-sites.")
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        self.switch = "sites%d" % os.getpid()
        self.all = [host.Host(name, folder, disk_mib, file_system)
                    for name in NAMES[:5 if is_cluster else 3]]
        self.alpha, self.beta, self.gamma = self.all[:3]
        self.source = [one for one in self.all if one is not self.gamma]
        self.is_cluster, self.lines = is_cluster, lines
        self.zeta = None
        cpus = os.sched_getaffinity(0)
        os.sched_setaffinity(0, far_cpus or cpus)
        self.lay_cables(folder)
        for machine in self.all:
            machine.prepare("trust")
            machine.prepare("install", *lines)
        os.remove(self.gamma.folder + "/conf/pair.conf")
        self.gamma.boot()
        os.sched_setaffinity(0, cpus - far_cpus or cpus)
        for machine in self.source:
            machine.boot()
        if is_cluster:
            self.set_up_cluster(lines)

    def set_up_cluster(self, lines: tuple[str, ...]) -> None:
        for machine in self.source:
            os.remove(machine.folder + "/conf/pair.conf")
            machine.sync_disks()
        duetctl(self.alpha, "setup beta delta epsilon --yes")
        self.alpha.run("cat >> /etc/duet/pair.conf; sync /etc/duet/pair.conf",
                       input="".join(line + "\n" for line in lines))
        duetctl(self.alpha, "apply --yes")

    def running_hosts(self) -> list[host.Host]:
        return [one for one in self.source if one.process.poll() is None]

    def hosts_of(self, volume: str) -> list[host.Host]:
        """Returns the hosts of the source that have a copy of VOLUME."""
        if not self.is_cluster:
            return self.source
        # A host that has just returned may still have an older placement.
        _, names = max(placement(one, volume) for one in self.running_hosts())
        return [one for one in self.source if one.name in names]

    def reinstall_mirror(self):
        """Only the data disk stays.  gamma must be off."""
        host.shell("""cd "$1/system"
            rm -rf upper work home conf ../upper ../work ../home
            mkdir conf""", self.gamma.folder)
        for step in "create", "trust", "install":
            self.gamma.prepare(step)
        os.remove(self.gamma.folder + "/conf/pair.conf")

    def boot_zeta(self):
        """zeta stands for another pair.  Its volumes have one node."""
        if not self.zeta:
            self.zeta = host.Host("zeta", self.folder, 128)
            self.zeta.prepare("trust")
            self.zeta.prepare("install")
            host.shell('sed -i "/beta/d; s/alpha .*/zeta $1/" "$2"',
                       ADDRESSES["zeta"], self.zeta.folder + "/conf/pair.conf")
            self.plug_in(self.zeta)
        self.zeta.power_on()
        return self.zeta

    def start(self, *words):
        """Starts a program that exits when its standard input is closed."""
        process = subprocess.Popen(
            ["nsenter", "--net=/run/netns/" + self.switch, *words],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL)
        atexit.register(process.kill)

    def has_device(self, name):
        return name + " " in host.shell('ip -n "$1" -br link', self.switch)

    def lay_cables(self, folder):
        host.shell('ip netns add "$1"', self.switch)
        atexit.register(host.shell, 'ip netns del "$1"', self.switch)
        self.start("vde_switch", "--hub", "--tap", "near", "--sock",
                   folder + "/hub")
        wait_for("the hub starts", lambda: self.has_device("near")
                 and os.path.exists(folder + "/hub/ctl"))
        self.start("wirefilter", "-v", folder + "/hub:tap://far", "-d",
                   str(DELAY_MS))
        wait_for("the line starts", lambda: self.has_device("far"))
        host.shell("""ip -n "$1" link add sw type bridge
            ip -n "$1" link set sw up
            ip -n "$1" link set near master sw up
            tc -n "$1" qdisc add dev near root tbf rate "$3" burst 32k \
              latency 100ms
            ip -n "$1" link set far netns "$2" name eth0""",
                   self.switch, self.gamma.network, str(LINE_BITS))
        for machine in self.all:
            self.plug_in(machine)

    def plug_in(self, machine: host.Host) -> None:
        if machine is not self.gamma:
            host.shell("""
                ip -n "$2" link add eth0 type veth peer name "$3" netns "$1"
                ip -n "$1" link set "$3" master sw up""",
                       self.switch, machine.network, machine.name)
        host.shell('ip -n "$1" addr add "$2/24" dev eth0', machine.network,
                   ADDRESSES[machine.name])
        machine.set_link("up")

    def set_line(self, is_up):
        """A cut line drops all packets, and tells neither side."""
        host.shell('ip -n "$1" link set near $2', self.switch,
                   "master sw" if is_up else "nomaster")

    def cut_power(self, *machines):
        for machine in machines:
            machine.set_link("down")
        host.cut_power(*machines)

    def sent_bytes(self):
        """Returns what the source has sent to gamma, with all headers."""
        device, = json.loads(host.shell('ip -n "$1" -s -j link show near',
                                        self.switch))
        return device["stats64"]["tx"]["bytes"]

    def create(self, name, size, options=""):
        duetctl(self.alpha,
                "create %s %s --peer-via=ssh %s" % (name, size, options))

    def add_command(self, pulls, options):
        """Returns the host and the command line that set up the mirror."""
        sides = "--to=gamma" if not pulls else " ".join(
            "--from=" + one.name for one in self.source)
        return (self.gamma if pulls else self.alpha,
                "duetctl mirror add offsite %s %s" % (sides, options))

    def add_mirror(self, pulls, options=""):
        """Returns the hosts on which a round can be started."""
        machine, line = self.add_command(pulls, options)
        machine.run(line, timeout=PATIENCE)
        return [self.gamma] if pulls else self.source
