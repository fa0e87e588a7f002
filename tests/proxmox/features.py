#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""features.py SEED CASE...: measures what each feature costs on large, sparse
volumes, and prints JSON for bench/features.py.

A CASE is GIB:LAYOUT:MIB, the size of the volume and its data.  LAYOUT is
sequential, scattered or ext4.

alpha, beta and gamma are a cluster after duetctl setup, and delta is its
mirror.  The copies are on alpha and beta.  So a client on alpha uses the local
socket, and one on gamma uses the NBD port.  The local file is in alpha's pool.
Images and backups are in a shared folder, whose disk is not counted.  The
plugin is measured if PVE_SRC names the sources of Proxmox VE."""
import collections
import contextlib
import glob
import json
import os
import random
import resource
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import disks
import host

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
EXTENT = 64 * KIB
POOL_MIB = 4096
LIMIT_S = 15                    # for one job
NEEDED_LIMIT_S = 90             # for a job whose result the later ones need
PATIENCE_S = 300                # for what is not measured
SHARED = "/etc/pve/features"
IMAGE, CHANGES, OUT = (SHARED + name for name in ("/image", "/changes", "/out"))
BACKUP = SHARED + "/backup.qcow2"
FILE = "/var/lib/duet/local/file"
CONVERT = "qemu-img convert -f raw -O raw"
FILL = CONVERT + " -n --target-is-zero"
RESTORE = "qemu-img convert -n -f qcow2 -O raw"
MAP = "qemu-img map -f raw --output=json"
# fstrim sends such requests.
TRIM = """size = h.get_size()
for at in range(0, size, 1 << 30): h.trim(min(1 << 30, size - at), at)
h.flush()"""

Counts = collections.Counter[str]


# ------------------------------------------------------------------ the data

def write_extents(path: str, size: int, length: int, is_scattered: bool,
                  dice: random.Random) -> None:
    count, places = max(length // EXTENT, 1), size // EXTENT
    first = dice.randrange(places - count)
    chosen = (sorted(dice.sample(range(places), count)) if is_scattered
              else range(first, first + count))
    with open(path, "wb") as file:
        file.truncate(size)
        for place in chosen:
            os.pwrite(file.fileno(), dice.randbytes(EXTENT), place * EXTENT)
        os.fsync(file.fileno())


def write_ext4(path: str, size: int, length: int, dice: random.Random) -> None:
    """The files have between 1 KiB and 1 MiB."""
    tree = path + ".tree"
    while length > 0:
        folder = "%s/%d" % (tree, dice.randrange(100))
        data = dice.randbytes(int(KIB * 2 ** dice.uniform(0, 10)))
        os.makedirs(folder, exist_ok=True)
        with open("%s/%d" % (folder, length), "wb") as file:
            file.write(data)
        length -= len(data)
    host.shell('truncate -s "$2" "$1"; mkfs.ext4 -q -d "$3" '
               '-E lazy_itable_init,lazy_journal_init "$1"',
               path, str(size), tree)
    shutil.rmtree(tree)


# -------------------------------------------------------------- the counters

def processor_s(machine: host.Host) -> float:
    return int(disks.read(machine.cgroup + "/cpu.stat").split()[1]) / 1e6


def pool_counts(machine: host.Host) -> Counts:
    device = os.stat(machine.folder + "/disk").st_dev
    fields = disks.read("/sys/dev/block/%d:%d/stat" % (
        os.major(device), os.minor(device))).split()
    return collections.Counter(read=int(fields[2]) * 512,
                               written=int(fields[6]) * 512,
                               syncs=int(fields[15]))


def node_reads(machine: host.Host) -> Iterator[tuple[str, int]]:
    """Yields each node, and the bytes of its reads.  These include holes."""
    for path in glob.glob(machine.path("/proc/[0-9]*/comm")):
        words = disks.read(path.removesuffix("comm") + "io").split()
        if disks.read(path) == "nbdkit" and words:
            yield path, int(words[1])


class Meter:
    """Counts what all hosts use, from its creation on."""

    def __init__(self, machines: list[host.Host]) -> None:
        self.machines = machines
        self.before = self.read()

    def read(self) -> tuple[float, Counts, Counts]:
        # The commands are children of this program, outside of the cgroups.
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        return (used.ru_utime + used.ru_stime +
                sum(map(processor_s, self.machines)),
                sum(map(pool_counts, self.machines), collections.Counter()),
                collections.Counter(dict(
                    pair for one in self.machines for pair in node_reads(one))))

    def costs(self) -> dict[str, float]:
        seconds, pools, nodes = self.read()
        pools -= self.before[1]
        return {"processor_s": seconds - self.before[0],
                "read": max(pools["read"], (nodes - self.before[2]).total()),
                "written": pools["written"], "syncs": pools["syncs"]}


# ----------------------------------------------------------------- the hosts

def run(machine: host.Host, command: str) -> str:
    return machine.run("set -e; " + command, timeout=PATIENCE_S,
                       stdin=subprocess.DEVNULL).stdout


def start_hosts(proxmox: str) -> list[host.Host]:
    machines = host.create_hosts([POOL_MIB] * 4)
    for machine in machines:
        machine.prepare("trust")
        machine.prepare("install")
        os.remove(machine.folder + "/conf/pair.conf")
        if proxmox:
            host.install(machine, proxmox, host.HERE +
                         "/../../replicator/proxmox/DuetPlugin.pm", [])
        machine.boot()
    run(machines[0], """sed -i /delta/d /etc/pve/members
        printf 'duet: duet\\n\\tshared 1\\n' > /etc/pve/storage.cfg
        duetctl setup beta gamma --yes""")
    return machines


def plugin(function: str, *arguments: Any) -> str:
    """Returns the command line that calls a function of PVE::Storage."""
    return "echo %s | pve-call | grep '\"error\":\"\"'" % shlex.quote(
        json.dumps([function, False, *arguments]))


def uri(volume: str) -> str:
    return "'nbd+unix:///?socket=/run/duetproxy/%s.sock'" % volume


class Case:
    """One size and layout.  The guest has the id NUMBER in Proxmox VE."""

    def __init__(self, machines: list[host.Host], number: int, text: str,
                 dice: random.Random) -> None:
        gib, self.layout, mib = text.split(":")
        self.size, self.length = int(gib) * GIB, int(mib) * MIB
        self.machines, self.number, self.dice = machines, number, dice
        self.alpha, self.beta, self.gamma = machines[:3]
        self.volume = "vm-%d-disk-0" % number
        self.results: dict[str, dict[str, Any]] = {}

    def measure(self, job: str, interface: str, command: str,
                machine: host.Host | None = None,
                limit_s: int = LIMIT_S) -> bool:
        """Returns false if the job was stopped at its time limit."""
        machine = machine or self.alpha
        meter = Meter(self.machines)
        done = subprocess.run(
            machine.inside("timeout", "-k", "2", str(limit_s), "bash", "-e",
                           "-c", command),
            stdin=subprocess.DEVNULL, capture_output=True, text=True)
        is_stopped = done.returncode in (*host.TIMED_OUT, -9)
        assert done.returncode == 0 or is_stopped, "%s: %s" % (
            command, (done.stdout + done.stderr)[-700:])
        self.results.setdefault(job, {})[interface] = dict(
            meter.costs(), is_stopped=is_stopped)
        if interface == "file":
            run(machine, "rm -f %s %s.copy" % (OUT, FILE))
        return not is_stopped

    def finish(self, job: str, interface: str, command: str) -> None:
        """Measures a job whose result the later ones need."""
        if not self.measure(job, interface, command, limit_s=NEEDED_LIMIT_S):
            raise TimeoutError(job)

    def serve_at_alpha(self, volume: str) -> None:
        run(self.alpha, """duetctl wait insync {0}
            duetctl status {0} --json | jq -e '.state == "primary"' ||
              duetctl switchover {0}""".format(volume))

    @contextlib.contextmanager
    def volumes(self) -> Iterator[None]:
        """Ends after a stopped job that others need.  Deletes all volumes."""
        with contextlib.suppress(TimeoutError):
            yield
        for machine in self.machines[:3]:
            machine.run("duetctl finish", check=False, timeout=PATIENCE_S)
        # A template can be deleted only after its clone.
        for path in sorted(glob.glob(self.alpha.folder + "/conf/*-disk-*.conf"),
                           reverse=True):
            run(self.alpha, "duetctl delete --data --yes " +
                os.path.basename(path).removesuffix(".conf"))

    def write_image(self) -> None:
        run(self.alpha, f"rm -rf {SHARED}; mkdir {SHARED}")
        if self.layout == "ext4":
            write_ext4(self.alpha.path(IMAGE), self.size, self.length,
                       self.dice)
        else:
            write_extents(self.alpha.path(IMAGE), self.size, self.length,
                          self.layout == "scattered", self.dice)

    def write_changes(self) -> None:
        write_extents(self.alpha.path(CHANGES), self.size, self.length // 10,
                      self.layout != "sequential", self.dice)

    def use_file(self) -> None:
        self.write_changes()
        run(self.alpha, "mkdir -p {0}; truncate -s {1} {2}".format(
            os.path.dirname(FILE), self.size, FILE))
        for job, command in {
            "convert in": f"{FILL} -t none {IMAGE} {FILE}",
            "convert out": f"{CONVERT} -T none {FILE} {OUT}",
            "map": f"{MAP} {FILE} > /dev/null",
            "verify": f"qemu-img compare -f raw -F raw -T none {FILE} {IMAGE}",
            "copy": f"{CONVERT} -T none -t none {FILE} {FILE}.copy",
            "copy changes": f"{CONVERT} -t none {CHANGES} {FILE}.copy",
            "backup": f"{CONVERT} -O qcow2 -T none {FILE} {BACKUP}",
            "restore": f"{RESTORE} -t none {BACKUP} {FILE}",
            "trim": f"fallocate -p -l {self.size} {FILE}; sync {FILE}",
        }.items():
            self.measure(job, "file", command)
        run(self.alpha, "rm " + FILE)

    def use_nbd(self, interface: str, machine: host.Host) -> None:
        volume = "%s-disk-%d" % (interface, self.number)
        disk = uri(volume)
        run(self.alpha,
            f"duetctl create {volume} {self.size} --to=alpha,beta")
        self.serve_at_alpha(volume)
        run(machine, f"nbdinfo --size {disk}")
        if not self.measure("convert in", interface,
                            f"{FILL} -t none {IMAGE} {disk}", machine,
                            NEEDED_LIMIT_S):
            return
        for job, command in {
            "convert out": f"{CONVERT} {disk} {OUT}; rm {OUT}",
            "map": f"{MAP} {disk} > /dev/null",
            "restore": f"{RESTORE} -t none {BACKUP} {disk}",
            "trim": f"/usr/bin/python3 -m nbd -u {disk} -c '{TRIM}'",
        }.items():
            self.measure(job, interface, command, machine)

    def import_image(self) -> None:
        self.finish("import", "duetctl", """
            duetctl create {0} --from={1} --format=raw --to=alpha,beta
            duetctl wait insync {0}""".format(self.volume, IMAGE))
        self.serve_at_alpha(self.volume)

    def change(self) -> None:
        self.write_changes()
        run(self.alpha, f"{FILL} -t none {CHANGES} {uri(self.volume)}")

    def use_snapshots(self) -> None:
        volume, clone = self.volume, "clone-disk-%d" % self.number
        self.finish("snapshot", "duetctl",
                    f"duetctl snapshot create one {volume}")
        self.finish("backup", "duetctl",
                    f"duetctl backup one {SHARED}/one.qcow2 {volume}")
        self.change()
        run(self.alpha, f"duetctl snapshot create two {volume}")
        self.measure("increment", "duetctl", "duetctl backup two --since=one "
                     f"{SHARED}/two.qcow2 {volume}")
        self.finish("rollback", "duetctl",
                    f"duetctl snapshot rollback one {volume} --no-undo")
        self.finish("clone", "duetctl", f"""
            duetctl create {clone} --from=snapshot/one@{volume} --to=alpha,beta
            duetctl wait insync {clone}""")
        run(self.alpha, f"""duetctl delete {clone} --data --yes
            duetctl snapshot delete one {volume}
            duetctl snapshot delete two {volume}""")

    def use_mirror(self) -> None:
        sync = "duetctl mirror sync offsite"
        # The timer begins the first round at once, so it is measured from here.
        is_done = self.measure(
            "first round of the mirror", "duetctl",
            f"duetctl mirror add offsite --to=delta --interval=7d; {sync}")
        for machine in self.machines:
            run(machine, "systemctl stop duet-mirror@offsite.timer")
        if is_done:
            self.change()
            self.measure("round with changes", "duetctl", sync)
            self.measure("unchanged round", "duetctl", sync)
        run(self.alpha, "duetctl mirror remove offsite --yes")
        run(self.machines[3], "duetctl mirror remove offsite --data --yes")

    def use_copies(self) -> None:
        volume = self.volume
        wait = f"duetctl wait insync {volume}"
        self.change()
        self.measure("clean restart", "duetctl",
                     f"duetctl restart {volume}; {wait}", self.beta)
        self.serve_at_alpha(volume)
        if not self.measure("verify", "duetctl", f"duetctl verify {volume}"):
            self.alpha.run(f"duetctl verify --stop {volume}", check=False)
        self.measure("full resync", "duetctl",
                     f"duetctl resync --full --yes {volume}; {wait}")
        run(self.alpha, wait)
        self.finish("move", "duetctl",
                    f"duetctl move {volume} --from=beta --to=gamma; {wait}")

    def use_plugin(self) -> None:
        disk, guest = "duet:" + self.volume, self.number
        self.measure("load Proxmox VE's code", "plugin", plugin("config"))
        self.finish("snapshot", "plugin", plugin("volume_snapshot", disk, "s"))
        self.change()
        self.finish("rollback", "plugin",
                    plugin("volume_snapshot_rollback", disk, "s"))
        run(self.alpha, plugin("vdisk_create_base", disk))
        self.measure("linked clone", "plugin", plugin(
            "vdisk_clone", disk.replace(":vm-", ":base-"), guest + 1))


def measure_case(case: Case) -> dict[str, Any]:
    case.write_image()
    case.use_file()
    for interface, machine in ("socket", case.alpha), ("port", case.gamma):
        with case.volumes():
            case.use_nbd(interface, machine)
    with case.volumes():
        case.import_image()
        case.use_snapshots()
        case.use_mirror()
        case.use_copies()
        if os.environ.get("PVE_SRC"):
            case.use_plugin()
    return case.results


def main() -> None:
    # The hosts are removed at exit.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    dice = random.Random(int(sys.argv[1]))
    machines = start_hosts(os.environ.get("PVE_SRC", ""))
    cases = {}
    for number, text in enumerate(sys.argv[2:]):
        print("features: " + text, file=sys.stderr, flush=True)
        cases[text] = measure_case(Case(machines, 100 + 2 * number, text, dice))
    json.dump(cases, sys.stdout)


main()
