# SPDX-License-Identifier: BSD-3-Clause
"""Test hosts, each with a network namespace, a real systemd and a real sshd.
duet_pair() installs duet from the build folder.  proxmox_cluster() makes the
hosts a Proxmox VE cluster, without its kernel and its cluster file system: they
have its storage code, and /etc/pve is a plain folder that all share."""
import atexit
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from typing import Any, List, Optional

import disks

ADDRESSES = {"alpha": "192.0.2.1", "beta": "192.0.2.2"}
# Below the ports that the kernel gives to outgoing connections.
MIGRATION_PORT = 30000
HERE = os.path.dirname(os.path.realpath(__file__))
PERL = "usr/share/perl5/PVE"
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
TIMED_OUT = (124, 137)          # timeout(1): the command took too long


def shell(command: str, *arguments: str) -> str:
    """Runs COMMAND in bash with ARGUMENTS as $1, $2...  Returns its output."""
    return subprocess.run(
        ["bash", "-e", "-o", "pipefail", "-c", command, "-", *arguments],
        check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


class Host:
    def __init__(self, name: str, folder: str, disk_mib: int,
                 file_system: str = "ext4") -> None:
        self.name = name
        self.folder = "%s/%s" % (folder, name)
        self.network = "pve%d-%s" % (os.getpid(), name)
        mounted = shell("findmnt -t cgroup2 -n -o TARGET | head -n 1")
        self.cgroup = "%s/%s" % (mounted, self.network)
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.init_pid = ""      # the host's PID 1, as seen from outside
        atexit.register(self.remove)
        self.disk_mib, self.file_system = disk_mib, file_system
        self.create_disks()
        os.symlink("system/conf", self.folder + "/conf")
        shell('ip netns add "$1"', self.network)

    def create_disks(self) -> None:
        disks.create(self.folder, self.disk_mib, self.file_system)
        os.mkdir(self.folder + "/system/conf")
        self.prepare("create")

    def replace_disks(self) -> None:
        """Leaves the files of a new host.  The host must be off."""
        disks.remove(self.folder)
        self.create_disks()

    def sync_disks(self) -> None:
        """What was written so far survives a power cut.  Use it for the test's
        own files, never after a command of duet."""
        shell('sync --file-system "$1"/{system,disk}', self.folder)

    def prepare(self, step: str, *lines: str) -> None:
        """Runs a step of prepare-host.sh.  Call before the first boot."""
        subprocess.run([HERE + "/prepare-host.sh", step, self.folder, *lines],
                       check=True)

    def boot(self) -> None:
        with open(self.folder + "/boot.log", "w") as log:
            self.process = subprocess.Popen(
                [HERE + "/boot-host.sh", self.name, self.folder, self.network],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        children = "/proc/%d/task/%d/children" % ((self.process.pid,) * 2)
        end = time.time() + 120
        while time.time() < end and self.process.poll() is None:
            with open(children) as file:
                self.init_pid = file.read().strip()
            if self.init_pid and os.path.exists(self.path("/run/host-is-up")):
                return
            time.sleep(0.05)
        with open(self.folder + "/boot.log") as file:
            raise SystemExit("%s does not boot: %s" % (self.name, file.read()))

    def inside(self, *words: str) -> List[str]:
        """Returns the command line that runs WORDS as root on this host."""
        return ["nsenter", "-t", self.init_pid, "-m", "-u", "-i", "-n", "-p",
                "-r", "-w", "env", "-i", "-C", "/root", "HOME=/root",
                "LC_ALL=C", "PATH=" + PATH, *words]

    def run(self, command: str, check: bool = True, timeout: int = 100,
            **options: Any) -> "subprocess.CompletedProcess[str]":
        """Runs COMMAND as root on this host.  Error output goes to .stdout too,
        unless the option stderr is given."""
        options.setdefault("stderr", subprocess.STDOUT)
        done = subprocess.run(
            self.inside("timeout", "-k", "2", str(timeout), "bash", "-c",
                        command),
            stdout=subprocess.PIPE, text=True, **options)
        assert done.returncode not in TIMED_OUT, \
            "%s: not done within %d s: %s" % (self.name, timeout, command)
        assert not check or done.returncode == 0, \
            "%s: %s: %s" % (self.name, command, done.stdout.strip()[-700:])
        return done

    def path(self, path: str) -> str:
        """Returns the path by which the test can reach a file of this host."""
        return "/proc/%s/root%s" % (self.init_pid, path)

    def set_link(self, state: str) -> None:
        shell('ip -n "$1" link set eth0 "$2"', self.network, state)

    def cut_power(self) -> None:
        """The cluster fences the host and knows that it is off."""
        self.set_link("down")
        cut_power(self)
        self.set_ha_state("unknown")

    def power_on(self) -> None:
        self.set_link("up")
        self.boot()
        self.set_ha_state("online")

    def stop(self) -> None:
        """Kills all processes of the host."""
        if self.process and self.process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(self.init_pid or self.process.pid), 9)
            with open(self.cgroup + "/cgroup.freeze", "w") as file:
                file.write("0")
            self.process.wait()

    def journal(self, *arguments: str) -> str:
        """Returns the log of all boots, also if the host is off.  ARGUMENTS are
        for journalctl."""
        return shell('journalctl -q --no-pager -D "$@"',
                     self.folder + "/journal", *arguments)

    def set_ha_state(self, state: str) -> None:
        """Writes this host's STATE to the status file of the HA manager."""
        states = dict({name: "online" for name in ADDRESSES},
                      **{self.name: state})
        folder = self.folder + "/../pve/ha"
        os.makedirs(folder, exist_ok=True)
        with open(folder + "/manager_status", "w") as file:
            json.dump({"node_status": states, "service_status": {},
                       "timestamp": int(time.time())}, file)

    def remove(self) -> None:
        self.stop()
        subprocess.run(
            ["bash", "-c", """ip netns del "$1"
                find "$2" -depth -type d -exec rmdir {} +""",
             "-", self.network, self.cgroup],
            stderr=subprocess.DEVNULL)
        disks.remove(self.folder)


def cut_power(*hosts: Host) -> None:
    """These hosts stop at the same moment, and their disks lose what was not
    synced.  Disconnect them first, or their peers get a last packet."""
    def reap() -> None:
        for one in hosts:
            assert one.process
            one.process.kill()      # it may be frozen
            one.process.wait()

    disks.cut({one.folder: int(one.init_pid) for one in hosts}, reap)


def install(host: Host, source: str, plugin: str, packages: List[str]) -> None:
    """Installs Proxmox VE's code where its packages would put it, then the mock
    modules and the plugin.  Copies duet's packages to root's home."""
    perl = "%s/upper/%s" % (host.folder, PERL)
    programs = host.folder + "/upper/usr/sbin"
    os.makedirs(perl + "/Storage/Custom")
    os.makedirs(programs, exist_ok=True)
    for part in "common", "guest-common", "cluster", "storage":
        shutil.copytree("%s/pve-%s/src/PVE" % (source, part), perl,
                        dirs_exist_ok=True)
    shutil.copytree(HERE + "/PVE", perl, dirs_exist_ok=True)
    shutil.copy(HERE + "/call.pl", programs + "/pve-call")
    shutil.copy(source + "/pve-storage/src/bin/pvesm", programs)
    # A test host has no udev, but sees the events of this machine's devices.
    os.symlink("/usr/bin/true", programs + "/udevadm")
    shutil.copy(plugin, perl + "/Storage/Custom")
    for package in packages:
        shutil.copy(package, host.folder + "/home")


def create_folder() -> str:
    """Returns a temporary folder for hosts, with their common /etc/pve."""
    folder = tempfile.mkdtemp(prefix="duet-hosts.")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    shell('cd "$1"; mkdir -p pve/nodes pve/priv; ln -s nodes/local pve/local',
          folder)
    return folder


def create_hosts(disks_mib: List[int]) -> List[Host]:
    """Creates alpha, beta and perhaps gamma and delta with these data disks, on
    one switch.  Does not boot them."""
    folder = create_folder()
    addresses = dict(ADDRESSES, gamma="192.0.2.3", delta="192.0.2.4")
    hosts = [Host(name, folder, mib) for name, mib in zip(addresses, disks_mib)]
    switch = "pve%d-switch" % os.getpid()
    shell('ip netns add "$1"', switch)
    atexit.register(shell, 'ip netns del "$1"', switch)
    shell('ip -n "$1" link add switch up type bridge', switch)
    for host in hosts:
        shell("""ip -n "$1" link add eth0 type veth peer name "$3" netns "$2"
            ip -n "$2" link set dev "$3" master switch up""",
              host.network, switch, host.name)
        # As in a real cluster, each host key is stored below /etc/pve, under
        # the name of the host.
        shell("""ip -n "$1" addr add "$2/24" dev eth0
            ip -n "$1" link set eth0 up
            cd "$3"
            mkdir "pve/nodes/$4"
            echo "$4 $2" >> pve/members
            read -r kind key _ < "$4/upper/etc/ssh/ssh_host_ed25519_key.pub"
            echo "$4 $kind $key" > "pve/nodes/$4/ssh_known_hosts" """,
              host.network, addresses[host.name], folder, host.name)
    return hosts


def duet_pair(*lines: str, disk_mib: int = 1024) -> List[Host]:
    """Boots alpha and beta with duet from $BUILD.  LINES are added to their
    pair.conf.  Root can reach the other host by ssh."""
    hosts = create_hosts([disk_mib] * 2)
    for host in hosts:
        host.prepare("trust")
        host.prepare("install", *lines)
        host.boot()
    return hosts


def proxmox_cluster(source: str, plugin: str, packages: List[str],
                    disks_mib: List[int]) -> List[Host]:
    """Boots the hosts of create_hosts() with Proxmox VE's code from SOURCE."""
    hosts = create_hosts(disks_mib)
    for host in hosts:
        install(host, source, plugin, packages)
        host.boot()
    return hosts
