# SPDX-License-Identifier: BSD-3-Clause
"""Three test hosts: the pair alpha and beta on a switch, and gamma behind a
line with 20 Mbit/s and a round trip of 30 ms.  Importing this module restarts
the program in a mount namespace of its own."""
import atexit
import json
import os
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
PATIENCE = 180


def wait_for(what, condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < end, "not within %d s: %s" % (PATIENCE, what)
        time.sleep(0.2)


def ask(machine, command):
    """Returns the JSON output of a duetctl command."""
    return json.loads(machine.run("duetctl %s --json" % command,
                                  stderr=subprocess.DEVNULL).stdout)


def connect(machine, volume, export=""):
    disk = nbd.NBD()
    disk.set_export_name(export)
    disk.add_meta_context(nbd.CONTEXT_BASE_ALLOCATION)
    disk.connect_unix(machine.path("/run/duetproxy/%s.sock" % volume))
    return disk


class Sites:
    def __init__(self, *lines, disk_mib=1024, file_system="ext4",
                 far_cpus=frozenset()):
        """LINES are added to pair.conf.  If FAR_CPUS is given, gamma and the
        line run there, and all else runs on the other processors."""
        folder = tempfile.mkdtemp(prefix="duet-sites.")
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        self.switch = "sites%d" % os.getpid()
        self.all = [host.Host(name, folder, disk_mib, file_system)
                    for name in ("alpha", "beta", "gamma")]
        self.alpha, self.beta, self.gamma = self.all
        self.pair = self.all[:2]
        cpus = os.sched_getaffinity(0)
        os.sched_setaffinity(0, far_cpus or cpus)
        self.lay_cables(folder)
        for machine in self.all:
            machine.prepare("trust")
            machine.prepare("install", *lines)
        os.remove(self.gamma.folder + "/conf/pair.conf")
        self.gamma.boot()
        os.sched_setaffinity(0, cpus - far_cpus or cpus)
        for machine in self.pair:
            machine.boot()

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
            tc -n "$1" qdisc add dev near root tbf rate "$5" burst 32k \
              latency 100ms
            ip -n "$1" link set far netns "$4" name eth0
            ip -n "$2" link add eth0 type veth peer name alpha netns "$1"
            ip -n "$3" link add eth0 type veth peer name beta netns "$1"
            ip -n "$1" link set alpha master sw up
            ip -n "$1" link set beta master sw up""",
                   self.switch, *(one.network for one in self.all),
                   str(LINE_BITS))
        for number, machine in enumerate(self.all, 1):
            host.shell('ip -n "$1" addr add "$2" dev eth0', machine.network,
                       "192.0.2.%d/24" % number)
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
        """Returns what the pair has sent to gamma, with all headers."""
        device, = json.loads(host.shell('ip -n "$1" -s -j link show near',
                                        self.switch))
        return device["stats64"]["tx"]["bytes"]

    def create(self, name, size):
        self.alpha.run("duetctl create %s %s --peer-via=ssh" % (name, size))

    def add_command(self, pulls, options):
        """Returns the host and the command line that set up the mirror."""
        sides = "--from=alpha --from=beta" if pulls else "--to=gamma"
        return (self.gamma if pulls else self.alpha,
                "duetctl mirror add offsite %s %s" % (sides, options))

    def add_mirror(self, pulls, options=""):
        """Returns the hosts on which a round can be started."""
        machine, line = self.add_command(pulls, options)
        machine.run(line, timeout=PATIENCE)
        return [self.gamma] if pulls else self.pair
