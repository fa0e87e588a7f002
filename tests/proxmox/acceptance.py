#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""acceptance.py PACKAGES [--three] [--only=WORD]: tests duet's packages and its
storage plugin with the storage code of Proxmox VE, on the hosts alpha and beta.

With --three, gamma joins them, and has the largest pool.  So it gets the second
copies, and alpha and beta use each other's disks without a copy.

PVE_SRC names a folder with clones of the repositories pve-storage, pve-common,
pve-cluster and pve-guest-common of github.com/proxmox.  PACKAGES is the folder
with the output of `make deb`.  With --only, only checks with this word in
their description are run, after those that prepare the hosts and the disks."""
import glob
import json
import os
import signal
import sys
import threading
import time
from typing import Any, Callable, Dict, List, Tuple

if os.environ.get("DUET_OWN_MOUNTS") != "1":
    os.environ["DUET_OWN_MOUNTS"] = "1"
    os.execvp("unshare", ["unshare", "--mount", "--propagation", "private",
                          sys.executable] + sys.argv)

import host                                                     # noqa: E402
from vm import VM                                               # noqa: E402

Json = Dict[str, Any]
MIB = 1 << 20
DISK_MIB = 1024                 # space for volumes on each host
STORE = "shop"
PLUGIN = host.HERE + "/../../replicator/proxmox/DuetPlugin.pm"
SNAPSHOT = "Before_Update-2"
checks: List[Tuple[str, bool, Callable[[], None]]] = []
notes: List[str] = []           # printed with the result of the running check
degraded: List[str] = []        # its warnings about degraded disks


class Refused(Exception):
    """A function of PVE::Storage has failed."""


def check(text: str, prepares: bool = False) \
        -> Callable[[Callable[[], None]], None]:
    return lambda function: checks.append((text, prepares, function))


# ------------------------------------------------------------ Proxmox VE's API


def call(at: host.Host, function: str, *arguments: Any,
         scalar: bool = False) -> Any:
    """Calls FUNCTION of PVE::Storage on the host AT.  Returns its result, as a
    list unless it is exactly one value."""
    request = json.dumps([function, scalar, *arguments])
    with open(log, "a") as errors:
        done = at.run("pve-call", input=request, check=False, timeout=150,
                      stderr=errors)
    assert done.returncode == 0, "%s: %s" % (function, done.stdout)
    answer = json.loads(done.stdout)
    if answer["error"]:
        raise Refused("%s: %s" % (function, answer["error"].strip()))
    # ssh complains if the other host is off.
    degraded.extend(one for one in answer["warnings"] if "is degraded" in one)
    warnings = [one for one in answer["warnings"]
                if one[:5] != "ssh: " and one not in degraded]
    assert not warnings, "%s: %s" % (function, warnings)
    returned = answer["returned"]
    return returned[0] if len(returned) == 1 else returned


def refuses(reason: str, at: host.Host, function: str, *arguments: Any) -> None:
    """FUNCTION must fail with a message that contains REASON."""
    try:
        returned = call(at, function, *arguments)
    except Refused as error:
        assert reason in str(error), "%r is not in: %s" % (reason, error)
        return
    raise AssertionError("%s%s: %s" % (function, arguments, returned))


def same(found: Any, wanted: Any, what: str = "the result") -> None:
    assert found == wanted, "%s is %r and not %r" % (what, found, wanted)


def volume(rest: str, vmid: int = 100) -> str:
    return "%s:vm-%d-%s" % (STORE, vmid, rest)


def alloc(at: host.Host, mib: int, vmid: int = 100, name: Any = None) -> str:
    return str(call(at, "vdisk_alloc", STORE, vmid, "raw", name, mib * 1024))


def free(at: host.Host, *volumes: str) -> None:
    for one in volumes:
        call(at, "vdisk_free", one)


def listed(at: host.Host, *arguments: Any) -> Dict[str, Json]:
    found = call(at, "vdisk_list", STORE, *arguments)[STORE]
    return {one["volid"]: one for one in found}


def drive(at: host.Host, one: str, snapshot: Any = None) -> Json:
    """Returns the volume's format and path, for QEMU's -drive."""
    return {"driver": call(at, "parse_volname", one)[6],
            "file": call(at, "path", one, snapshot, scalar=True)}


def blockdev(at: host.Host, one: str, snapshot: Any = None) -> Json:
    """Returns the volume's format and protocol options, for QEMU's -blockdev.
    Falls back to drive() if this Proxmox VE does not use -blockdev."""
    if not has_blockdev:
        return drive(at, one, snapshot)
    options = {"snapshot-name": snapshot} if snapshot else {}
    found = call(at, "qemu_blockdev_options", one, "10.1+pve1", options)
    return {"driver": call(at, "parse_volname", one)[6], "file": found}


def io(at: host.Host, one: str, command: str, snapshot: Any = None) -> None:
    """Runs a qemu-io command.  Opens the volume as a virtual machine would."""
    call(at, "activate_volumes", [one], snapshot)
    disk = blockdev(at, one, snapshot)
    image = "'json:%s'" % json.dumps(disk) if has_blockdev \
        else "-f {driver} {file}".format(**disk)
    output = at.run("qemu-io %s -c '%s' %s" % (
        "-r" if snapshot else "", command, image), timeout=60).stdout
    assert "ailed" not in output and "rror" not in output, \
        "%s: %s" % (command, output)


def within(seconds: float, function: Callable[[], Any]) -> None:
    end = time.time() + seconds
    while True:
        try:
            function()
            return
        except (AssertionError, Refused):
            if time.time() > end:
                raise
            time.sleep(1)


# ---------------------------------------------------------------- preparations


@check("duet-proxmox setup prepares all hosts, and can be repeated", True)
def _() -> None:
    # A new host has no package lists, and no subscription.
    with open(alpha.path("/usr/sbin/apt-get"), "w") as file:
        file.write("""#!/bin/sh
            [ "$1" != update ] || ln -sf /usr/bin/apt-get "$0"
            exit 100""")
        os.fchmod(file.fileno(), 0o755)
    # duetctl can refuse a first setup only after its installation.
    refused = alpha.run("./duet-proxmox setup --yes --network=10.9.0.0/24",
                        check=False, timeout=400)
    assert "no address in 10.9" in refused.stdout, refused.stdout
    for at in hosts:
        at.run("! dpkg -s duet-tools && [ ! -e /etc/pve/storage.cfg ]")
    for command in "echo y | ./duet-proxmox", "./duet-proxmox --yes":
        alpha.run("%s setup --storage=%s" % (command, STORE), timeout=400)
    for at in hosts:
        config = call(at, "config")["ids"][STORE]
        same(config["type"], "duet")
        assert config["shared"], "guests could not migrate"
        same(set(config["content"]), {"images", "rootdir"}, "the content")


@check("disks get the next free name, from either host", True)
def _() -> None:
    same(alloc(alpha, 64), volume("disk-0"))
    same(alloc(beta, 64), volume("disk-1"))
    same(alloc(alpha, 64, name="vm-100-disk-3"), volume("disk-3"))
    refuses("there is a volume of this name", beta, "vdisk_alloc", STORE, 100,
            "raw", "vm-100-disk-0", 65536)
    free(alpha, volume("disk-0"))
    same(alpha.run("pvesm alloc %s 100 '' 64M" % STORE).stdout,
         "successfully created '%s'\n" % volume("disk-0"))
    same([at.name for at in hosts
          if os.path.exists(at.path("/var/lib/duet/vm-100-disk-0.img"))],
         ["alpha", peer.name], "the list of hosts with a copy")


# ----------------------------------------------------------- the whole storage


@check("guests start after their disks, and stop before them")
def _() -> None:
    for unit in "duet", "duetproxy", "duet-attach":
        later = alpha.run("systemctl show -p Before %s@vm-100-disk-0" % unit)
        for guests in "pve-guests.service", "pve-ha-lrm.service":
            assert guests in later.stdout, "%s: %s" % (unit, later.stdout)


@check("the storage is active, with the free space of the smaller host")
def _() -> None:
    def is_shown() -> None:
        for at in peer, alpha:
            one = call(at, "storage_info")[STORE]
            assert one["active"], one
            assert one["total"] in sizes, one
            assert one["avail"] <= 700 * MIB, one
            assert one["avail"] + one["used"] <= one["total"], one

    sizes = []
    for at in hosts[1:]:
        shown = at.run("df -B1 --output=size,avail /var/lib/duet").stdout
        size, room = map(int, shown.split()[2:])
        sizes.append(size)
        at.run("fallocate -l %d /var/lib/duet/other" % (room - 600 * MIB))
    try:
        within(report_s, is_shown)
    finally:
        for at in hosts[1:]:
            at.run("rm /var/lib/duet/other")


@check("disks get Proxmox VE's names, and at least the requested size")
def _() -> None:
    for rest, kib in ("state-" + SNAPSHOT, 1 << 20), ("cloudinit", 4096), \
            ("fleece-0", 1), ("disk-9", 528), ("disk-10", 4097):
        one = call(alpha, "vdisk_alloc", STORE, 100, "raw", "vm-100-" + rest,
                   kib)
        same(one, volume(rest))
        size, kind = call(beta, "volume_size_info", one, 10)[:2]
        same(call(beta, "volume_size_info", one, 10, scalar=True), size)
        same(kind, "raw")
        assert kib * 1024 <= size < kib * 1024 + 4 * MIB, (kib, size)
        free(alpha, one)


@check("invalid names, formats and VM ids are refused")
def _() -> None:
    for reason, vmid, kind, name in (
            ("not the name of a disk of guest", 100, "raw", "../vm-100-disk-5"),
            ("not the name of a duet volume", 100, "raw", "vm-100-a b"),
            ("the limit is 87", 100, "raw", "vm-100-" + "x" * 81),
            ("have the format raw", 100, "vmdk", None),
            ("contains illegal characters", "x", "raw", None)):
        refuses(reason, alpha, "vdisk_alloc", STORE, vmid, kind, name, 4096)


@check("both hosts list the same disks: all, of one machine, or some")
def _() -> None:
    here, there = listed(alpha), listed(beta)
    same(set(here), {volume("disk-%d" % n) for n in (0, 1, 3)})
    for one in here:
        for key in "size", "format", "vmid":
            same(here[one][key], there[one][key], one)
        same(int(here[one]["size"]), 64 * MIB)
    same(listed(alpha, 10), {})
    same(set(listed(alpha, None, [volume("disk-1")])), {volume("disk-1")})


@check("six disks are created at once, from all hosts")
def _() -> None:
    made: List[str] = []

    def create(at: host.Host) -> None:
        try:
            made.append(alloc(at, 16, vmid=107))
        except Refused as error:
            made.append(str(error))

    threads = [threading.Thread(target=create, args=(hosts[n % len(hosts)],))
               for n in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    free(alpha, *listed(alpha, 107))
    same(sorted(made), [volume("disk-%d" % n, 107) for n in range(6)])


# -------------------------------------------------------------------- one disk


@check("a disk is used on one host after the other")
def _() -> None:
    one = volume("disk-0")
    for pattern, here in enumerate(hosts, 1):
        there = hosts[pattern % len(hosts)]
        io(here, one, "write -P %d 1M 5M" % pattern)
        call(here, "activate_volumes", [one])
        for _ in range(2):
            call(here, "deactivate_volumes", [one])
        io(there, one, "read -P %d 1M 5M" % pattern)
        call(there, "deactivate_volumes", [one])


@check("qemu-img copies an image to a disk and back")
def _() -> None:
    one = volume("disk-1")
    call(alpha, "activate_volumes", [one])
    path, owner, kind = call(alpha, "path", one)
    same((owner, kind), ("100", "images"))
    same(call(alpha, "path", one, scalar=True), path)
    alpha.run("""set -e
        head -c 64M /dev/urandom > /tmp/a
        qemu-img convert -n -f raw -O raw /tmp/a '{0}'
        qemu-img convert -f raw -O raw '{0}' /tmp/b
        cmp /tmp/a /tmp/b
        rm /tmp/a /tmp/b""".format(path))


def enlarge_in_machines(one: str, mib: int) -> None:
    """Enlarges a disk three times by 8 MiB while a virtual machine has it open.
    A paused machine must stay paused."""
    vmid = int(call(beta, "parse_volname", one)[2])
    for disk, runs in (blockdev, True), (drive, True), (drive, False):
        mib += 8
        with VM(beta, vmid, disk(beta, one)) as machine:
            machine.qmp("cont" if runs else "stop")
            machine.io("write -P 4 8M 1M")
            call(beta, "volume_resize", one, mib * MIB, 1)
            machine.qmp("block_resize", size=mib * MIB,
                        **{"node-name": machine.node})
            same(machine.size(), mib * MIB, "the machine's disk")
            same(machine.qmp("query-status")["running"], runs, "running")
            machine.io("write -P 4 %dM 4M" % (mib - 4))
            machine.io("read -P 4 8M 1M")


@check("a disk is enlarged, while the machine is off and while it runs")
def _() -> None:
    one = volume("disk-0")
    io(alpha, one, "write -P 2 1M 5M")
    call(alpha, "volume_resize", one, 80 * MIB, 0)
    same(int(call(beta, "volume_size_info", one, 10)[0]), 80 * MIB)
    io(alpha, one, "write -P 3 70M 4M")
    enlarge_in_machines(one, 88)
    io(beta, one, "read -P 3 70M 4M")


@check("snapshots are created, listed, rolled back to, copied and deleted")
def _() -> None:
    one = volume("disk-0")
    size = int(call(alpha, "volume_size_info", one, 10)[0])
    io(alpha, one, "write -P 5 0 1M")
    call(alpha, "volume_snapshot", one, SNAPSHOT)
    io(alpha, one, "write -P 6 0 1M")
    assert SNAPSHOT in call(beta, "volume_snapshot_info", one)
    call(alpha, "activate_volumes", [one], SNAPSHOT)
    path = call(alpha, "path", one, SNAPSHOT, scalar=True)
    output = alpha.run("""set -e
        qemu-img convert -f raw -O raw '%s' /tmp/a
        qemu-io -f raw -c 'read -P 5 0 1M' /tmp/a; rm /tmp/a""" % path).stdout
    assert "ailed" not in output, output
    call(alpha, "deactivate_volumes", [one], SNAPSHOT)
    call(alpha, "volume_resize", one, size + 16 * MIB, 0)
    call(alpha, "deactivate_volumes", [one])
    call(alpha, "volume_snapshot_rollback", one, SNAPSHOT)
    io(alpha, one, "read -P 5 0 1M")
    same(set(call(beta, "volume_snapshot_info", one)), {SNAPSHOT})
    call(alpha, "volume_snapshot_delete", one, SNAPSHOT)
    same(call(beta, "volume_snapshot_info", one), {})
    same(int(call(alpha, "volume_size_info", one, 10)[0]), size)


@check("a template has linked clones, and cannot be deleted before them")
def _() -> None:
    one = alloc(alpha, 16, vmid=104)
    io(alpha, one, "write -P 12 0 1M")
    base = call(alpha, "vdisk_create_base", one)
    same(base, "%s:base-104-disk-0" % STORE)
    clone = call(beta, "vdisk_clone", base, 105)
    io(beta, clone, "read -P 12 0 1M")
    io(beta, clone, "write -P 13 1M 1M")
    same(int(listed(beta)[clone]["size"]), 16 * MIB)
    call(beta, "volume_resize", clone, 32 * MIB, 0)
    io(beta, clone, "write -P 14 30M 1M")
    same(int(call(alpha, "volume_size_info", clone, 10)[0]), 32 * MIB)
    enlarge_in_machines(clone, 32)
    refuses("still in use by linked clones", alpha, "vdisk_free", base)
    free(beta, clone)
    free(alpha, base)


@check("a disk is reassigned to another machine")
def _() -> None:
    one = alloc(alpha, 16, vmid=104)
    renamed = call(alpha, "rename_volume", one, 105)
    same(renamed, volume("disk-0", 105))
    free(alpha, renamed)


@check("a container's disk is a block device, on either host")
def _() -> None:
    one = alloc(alpha, 64, vmid=101)
    for at, command in (alpha, "mkfs.ext4 -q {0}; mount {0} /mnt; "
                               "echo data > /mnt/file"), \
                       (beta, "mount {0} /mnt; grep data /mnt/file"):
        call(at, "activate_volumes", [one])
        device = call(at, "map_volume", one)
        at.run("set -e; [ -b '%s' ]; %s; umount /mnt"
               % (device, command.format(device)))
        call(at, "unmap_volume", one)
        call(at, "deactivate_volumes", [one])
    free(alpha, one)


@check("a container's disk and snapshots stay mapped, as pct and vzdump do it")
def _() -> None:
    one = alloc(alpha, 64, vmid=101)
    alpha.run("mkfs.ext4 -q " + call(alpha, "map_volume", one))
    call(alpha, "volume_resize", one, 80 * MIB, 0)
    size = alpha.run("blockdev --getsize64 " + call(alpha, "map_volume", one))
    same(int(size.stdout), 80 * MIB, "the size of the device")
    for snapshot in "cloned", "vzdump":
        call(alpha, "volume_snapshot", one, snapshot)
        device = call(alpha, "map_volume", one, snapshot)
    alpha.run("mount -o ro,noload %s /mnt" % device)
    call(alpha, "deactivate_volumes", [one])
    call(beta, "volume_snapshot_delete", one, "cloned")
    alpha.run("ls /mnt/lost+found && umount /mnt")
    call(alpha, "volume_snapshot_delete", one, "vzdump")
    same(alpha.run("ls /run/duet-files").stdout, "", "the list of mappings")
    free(alpha, one)


@check("a machine migrates while it runs")
def _() -> None:
    one = volume("disk-0")
    for at in alpha, beta:
        call(at, "activate_volumes", [one])
    target = "tcp:192.0.2.2:%d" % host.MIGRATION_PORT
    with VM(beta, 100, blockdev(beta, one), incoming=target) as new:
        with VM(alpha, 100, blockdev(alpha, one)) as old:
            old.io("write -P 13 0 1M")
            old.qmp("migrate", uri=target)
            within(60, lambda: same(old.qmp("query-migrate")["status"],
                                    "completed", "the migration"))
        call(alpha, "deactivate_volumes", [one])
        new.io("read -P 13 0 1M")
        new.io("write -P 14 0 1M")
    io(beta, one, "read -P 14 0 1M")
    call(beta, "deactivate_volumes", [one])


@check("the disk of a running machine is not freed or renamed by any host")
def _() -> None:
    one = alloc(alpha, 16, vmid=106)
    call(alpha, "activate_volumes", [one])
    with VM(alpha, 106, blockdev(alpha, one)) as machine:
        for at in hosts:
            refuses("in use", at, "vdisk_free", one)
            refuses("in use", at, "rename_volume", one, 107)
        machine.io("write -P 15 0 1M")
    free(beta, one)


# -------------------------------------------------------------------- failures


@check("a host fails: machines of the other one continue, and so do commands")
def _() -> None:
    one = volume("disk-0")
    call(alpha, "activate_volumes", [one])
    try:
        with VM(alpha, 100, blockdev(alpha, one)) as machine:
            machine.io("write -P 19 0 1M")
            peer.cut_power()
            begin = time.time()
            machine.io("write -P 20 0 1M")
            notes.append("the write took %.1f s" % (time.time() - begin))
        assert call(alpha, "storage_info")[STORE]["active"]
        assert "vm-100-disk-0" in "".join(degraded), degraded
        commands: Dict[str, List[Any]] = {
            "volume_snapshot": [one, "alone"],
            "vdisk_alloc": [STORE, 109, "raw", None, 4096],
            "vdisk_free": [volume("disk-3")],
        }
        for command, arguments in commands.items():
            begin = time.time()
            call(alpha, command, *arguments)
            assert time.time() - begin < 60, "%s is slow" % command
    finally:
        peer.power_on()
    within(60, lambda: same(set(listed(alpha)), set(listed(peer))))
    io(peer, one, "read -P 20 0 1M")


@check("a host fails: its machine starts on the other one after fencing")
def _() -> None:
    one = alloc(beta, 16, vmid=110)
    io(beta, one, "write -P 21 0 1M")
    beta.cut_power()
    try:
        io(alpha, one, "read -P 21 0 1M")
        io(alpha, one, "write -P 22 0 1M")
    finally:
        beta.power_on()
    within(60, lambda: io(beta, one, "read -P 22 0 1M"))
    free(alpha, one)


@check("the hosts lose contact: a disk is written on one side only")
def _() -> None:
    one = alloc(alpha, 16, vmid=111)
    io(alpha, one, "write -P 23 0 1M")
    call(alpha, "deactivate_volumes", [one])
    call(beta, "activate_volumes", [one])
    try:
        with VM(beta, 111, blockdev(beta, one)) as machine:
            machine.io("read -P 23 0 1M")
            alpha.set_link("down")
            machine.io("write -P 24 0 1M")
            refuses("link to beta is interrupted" if peer is beta else "etcd",
                    alpha, "activate_volumes", [one])
            alpha.set_link("up")
            machine.io("read -P 24 0 1M")
        call(beta, "deactivate_volumes", [one])
        within(60, lambda: io(alpha, one, "read -P 24 0 1M"))
    finally:
        alpha.set_link("up")
    free(alpha, one)


@check("a second storage has the disks and the space of its own pool")
def _() -> None:
    for at in hosts:
        at.run("mount -t tmpfs -o X-mount.mkdir,size=96M tmpfs /srv/slow")
    refused = alpha.run("pvesm add duet slow", check=False)
    assert "has the pool 'default'" in refused.stdout, refused.stdout
    alpha.run("duet-proxmox setup --yes --storage=slow --folder=/srv/slow")
    assert alpha.run("pvesm set slow --pool default", check=False).returncode
    fast = alloc(alpha, 8, vmid=300)
    slow = call(beta, "vdisk_alloc", "slow", 300, "raw", None, 8192)
    same(slow, "slow:vm-300-disk-1")
    same(set(listed(alpha, 300)), {fast})
    same([one["volid"] for one in call(alpha, "vdisk_list", "slow")["slow"]],
         [slow])
    same(call(alpha, "storage_info")["slow"]["total"], 96 * MIB)
    refuses("not in this storage", alpha, "vdisk_free", "slow:vm-300-disk-0")

    io(alpha, slow, "write -P 1 0 1M")
    call(alpha, "volume_snapshot", slow, SNAPSHOT)
    io(alpha, slow, "write -P 2 0 1M")
    call(alpha, "volume_rollback_is_possible", slow, SNAPSHOT)
    call(alpha, "volume_snapshot_rollback", slow, SNAPSHOT)
    base = call(alpha, "vdisk_create_base", slow)
    clone = call(beta, "vdisk_clone", base, 301)
    io(beta, clone, "read -P 1 0 1M")
    free(beta, clone, base, fast)
    alpha.run("duet-proxmox remove --storage=slow --yes")
    for at in hosts:
        at.run("rmdir /srv/slow/duet")


@check("deleted disks free their space, and setup can be undone")
def _() -> None:
    free(alpha, *listed(alpha))
    for at in hosts:
        same(listed(at), {})
        call(at, "storage_info")    # broadcasts this host's free space
    for at in hosts:
        used = call(at, "storage_info")[STORE]["used"]
        # An empty ext4 reserves 16 MiB.
        assert used < 24 * MIB, "%s: %d bytes are used" % (at.name, used)
    alpha.run("duet-proxmox remove --storage=%s --yes" % STORE)
    for at in hosts:
        assert STORE not in call(at, "config")["ids"]
        at.run("! ls /etc/duet/pair.*")


# ------------------------------------------------------------------------- main

signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
source = os.environ.get("PVE_SRC")
packages = [one for one in sys.argv[1:] if not one.startswith("--")]
only = [one[7:] for one in sys.argv[1:] if one.startswith("--only=")]
if not source or len(packages) != 1:
    sys.exit(__doc__)
log = os.path.abspath(packages[0] + "/../proxmox%s.log"
                      % ("-three" if "--three" in sys.argv else ""))
open(log, "w").close()
hosts = host.proxmox_cluster(
    source, PLUGIN,
    [packages[0] + "/duet-proxmox"] + glob.glob(packages[0] + "/*.deb"),
    [DISK_MIB, DISK_MIB] + ([2 * DISK_MIB] if "--three" in sys.argv else []))
alpha, beta = hosts[:2]
peer = hosts[-1]                # has the second copies of alpha's disks
# The hosts of a cluster learn of each other's space from a timer.
report_s = 0 if peer is beta else 60
# Proxmox VE 8 opens all disks by their paths.
has_blockdev = int(alpha.run(
    "perl -MPVE::Storage -e 'print PVE::Storage::APIVER'").stdout) >= 12
failed = 0
for text, prepares, function in checks:
    if only and not prepares and only[0] not in text:
        continue
    begin, verdict = time.time(), "ok  "
    notes.clear()
    degraded.clear()
    print("# " + text, file=open(log, "a"))
    try:
        function()
    except Exception as error:      # the next check may succeed
        failed += 1
        verdict = "FAIL"
        notes.append("%s: %s" % (type(error).__name__,
                                 " ".join(str(error).split())[-700:]))
    print("%s %s%s (%.1f s)" % (verdict, text, "".join(
        ": " + note for note in notes), time.time() - begin), flush=True)
    if failed and prepares:
        break
sys.exit(failed > 0)
