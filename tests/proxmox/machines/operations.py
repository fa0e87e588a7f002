# SPDX-License-Identifier: BSD-3-Clause
"""The commands of qm, while all hosts work."""
import copy
import json
import re
import socket
from typing import Any

from datacenter import Datacenter, wait_until
from guest import Content, Guest, create, verify


def monitor(guest: Guest, command: str, **arguments: Any) -> Any:
    with socket.socket(socket.AF_UNIX) as qemu:
        qemu.settimeout(100)
        qemu.connect(guest.node().path("/run/qemu-server/%d.qmp" % guest.vmid))
        qemu.sendall(b'{"execute": "qmp_capabilities"}' + json.dumps(
            {"execute": command, "arguments": arguments, "id": 1}).encode())
        answer = next(one for one in map(json.loads, qemu.makefile())
                      if "id" in one)
    assert "return" in answer, "%s: %s" % (command, answer)
    return answer["return"]


def image(guest: Guest, drive: str) -> str:
    """Returns the arguments with which QEMU's tools open the disk at DRIVE."""
    volume = guest.volume(drive)
    return "-f %s nbd:unix:/run/duetproxy/%s.sock" % (
        "qcow2" if "." in volume else "raw", volume)


def contains(guest: Guest, drive: str, data: bytes) -> bool:
    guest.node().output("qemu-img convert %s /tmp/disk" % image(guest, drive))
    with open(guest.node().path("/tmp/disk"), "rb") as file:
        return data in file.read()


def migrate(guest: Guest, target: str) -> None:
    guest.qm("migrate", target + " --online")
    assert guest.node().name == target


def started(center: Datacenter, vmid: int) -> Guest:
    """Returns a guest that runs on the host without a copy of its disk."""
    guest = create(center, center.nodes["alpha"], vmid)
    guest.qm("migrate", center.without_copy(guest.volume("virtio0")).name)
    guest.start()
    return guest


def enlarge(guest: Guest, mib: int) -> None:
    """The BIOS reads the size only once, so QEMU writes to the new part."""
    guest.qm("disk resize", "virtio0 %dM" % mib)
    write = 'qemu-io -d virtio0/virtio-backend "write -P 7 %dM 1M"' % (mib - 1)
    monitor(guest, "human-monitor-command", **{"command-line": write})
    guest.node().task("qemu-io -r -c 'read -P 7 %dM 1M' %s"
                      % (mib - 1, image(guest, "virtio0")))
    verify(guest)


def roll_back(guest: Guest) -> None:
    with guest.copied() as content:
        guest.qm("snapshot", "first")
    guest.qm("rollback", "first")
    guest.expect(content)
    guest.start()
    guest.qm("delsnapshot", "first")


def migration(center: Datacenter) -> None:
    """live migration round all hosts, with a resize and a rollback on each"""
    guest = create(center, center.nodes["alpha"], 101)
    guest.qm("set", "--virtio1 duet:0.0078125,cache=directsync,iothread=1")
    guest.use_second_disk()
    guest.start()
    for mib, target in enumerate(["beta", "gamma", "alpha"], 9):
        boots = guest.boots
        migrate(guest, target)
        verify(guest)
        enlarge(guest, mib)
        assert guest.boots == boots
        roll_back(guest)
    guest.destroy()


def clones(center: Datacenter) -> None:
    """a full clone of a running guest, a template, and a linked clone"""
    guest = started(center, 110)
    full, linked = Guest(center, 111), Guest(center, 112)
    with guest.copied() as content:
        guest.qm("clone", "111 --full")
    full.expect(content)
    full.start()
    full.destroy()
    guest.stop()
    guest.qm("template")
    guest.qm("clone", "112 --target alpha")
    assert linked.volume("virtio0") == "vm-112-disk-0.base-110-disk-0"
    linked.expect(guest.content)
    linked.start()
    for target in "beta", "gamma", "alpha":
        migrate(linked, target)
        verify(linked)
    enlarge(linked, 9)
    roll_back(linked)
    assert "linked clone" in guest.node().attempt("qm destroy 110").stdout
    verify(linked)
    linked.destroy()
    guest.destroy()


def moves(center: Datacenter) -> None:
    """a disk moves out and in while the guest runs, and to another guest"""
    guest = started(center, 120)
    guest.qm("disk move", "virtio0 local --format qcow2 --delete")
    verify(guest)
    assert "vm-120-disk-0" not in guest.node().volumes()
    guest.qm("disk move", "virtio0 duet --delete")
    verify(guest)
    guest.stop()
    other = create(center, guest.node(), 121)
    other.qm("disk unlink", "--idlist virtio0 --force")
    guest.qm("disk move", "virtio0 --target-vmid 121")
    guest.destroy()
    other.qm("set", "--boot order=virtio0")
    other.expect(guest.content)
    other.start()
    other.destroy()


def second_storage(center: Datacenter) -> None:
    """a cloud-init disk and a template move to a second storage"""
    alpha = center.nodes["alpha"]
    for node in center.nodes.values():
        node.output("mount -t tmpfs -o X-mount.mkdir,size=1G tmpfs /srv/slow")
    alpha.output("duet-proxmox setup --yes --storage=slow --folder=/srv/slow")
    guest = create(center, alpha, 150, "--ciuser ada --ide2 duet:cloudinit")
    for storage, volume in (("slow", "vm-150-cloudinit.in-slow"),
                            ("duet", "vm-150-cloudinit")):
        guest.qm("disk move", "ide2 %s --delete" % storage)
        assert "ide2: %s:vm-150-cloudinit," % storage in guest.qm("config")
        assert [one for one in alpha.volumes() if "cloud" in one] == [volume]
        guest.start()
        migrate(guest, "beta" if storage == "slow" else "alpha")
        guest.node().task("nbdcopy nbd+unix:///?socket=/run/duetproxy/%s.sock "
                          "/tmp/disk; grep -qa 'user: ada' /tmp/disk" % volume)
        guest.stop()
    guest.qm("set", "--virtio1 duet:0.0078125")
    guest.qm("template")
    for drive in "virtio0", "virtio1":
        guest.qm("disk move", drive + " slow --delete")
    guest.qm("clone", "151")
    clone = Guest(center, 151)
    clone.expect(guest.content)
    clone.start()
    clone.destroy()
    guest.destroy()
    alpha.output("duet-proxmox remove --yes --storage=slow")


def borrowed_disk(center: Datacenter) -> None:
    """a disk of another owner grows, and its snapshots keep their sizes"""
    alpha = center.nodes["alpha"]
    guest = create(center, alpha, 160)
    guest.qm("disk move", "virtio0 --target-vmid %d --target-disk virtio1"
             % create(center, alpha, 161).vmid)
    guest.qm("set", "--virtio0 duet:vm-161-disk-1,cache=directsync "
             "--boot order=virtio0")
    Guest(center, 161).qm("set", "--delete virtio1")
    guest.start()
    assert alpha.volumes()["vm-161-disk-1"]["holder"]["host"] == "alpha"
    guest.qm("snapshot", "small")
    migrate(guest, "gamma")
    enlarge(guest, 12)
    migrate(guest, "alpha")
    guest.qm("snapshot", "large")
    guest.stop()
    alpha.task("pvesm export duet:vm-161-disk-1 raw+size /tmp/export "
               "--snapshot small")
    with open(alpha.path("/tmp/export"), "rb") as file:
        assert int.from_bytes(file.read(8), "little") == len(file.read()) \
            == 8 << 20
    for present, cloned, mib in ("large", "small", 8), ("small", "large", 12):
        guest.qm("rollback", present)
        guest.qm("clone", "162 --full --snapname " + cloned)
        assert alpha.volumes()["vm-162-disk-0"]["size_bytes"] == mib << 20
        alpha.task("qm destroy 162")
    guest.destroy()
    alpha.task("qm destroy 161 --destroy-unreferenced-disks")


def dump(guest: Guest, options: str) -> str:
    """Returns the archive.  The guest writes while the job runs."""
    output = guest.node().task("vzdump %d --dumpdir /var/tmp --bwlimit 2048 %s"
                               % (guest.vmid, options))
    return str(re.findall(r"creating vzdump archive '(.*)'", output)[0])


def restore(guest: Guest, archive: str, content: Content) -> None:
    guest.node().task("qmrestore %s %d --force" % (archive, guest.vmid))
    guest.expect(content)
    guest.start()


def backup(center: Datacenter) -> None:
    """vzdump and qmrestore: a running guest, with fleecing, a stopped guest"""
    guest = started(center, 130)
    guest.stop()
    guest.qm("set", "--virtio1 duet:0.0078125,cache=directsync,iothread=1")
    guest.use_second_disk()
    guest.start()
    for options in "", "--fleecing enabled=1,storage=duet":
        boots = guest.boots
        with guest.copied() as content:
            archive = dump(guest, "--mode snapshot " + options)
        assert guest.boots == boots, "the backup has restarted the guest"
        guest.stop()
        restore(guest, archive, content)
    guest.stop()
    content = copy.deepcopy(guest.content)
    archive = dump(guest, "--mode stop")
    guest.start()
    guest.stop()
    restore(guest, archive, content)
    guest.destroy()


def has_boot_order(guest: Guest) -> bool:
    return contains(guest, "efidisk0", "BootOrder".encode("utf-16-le"))


def start_with_old_state(guest: Guest) -> None:
    assert has_boot_order(guest)
    assert "Not overwriting existing state" in guest.qm("start")


def firmware(center: Datacenter) -> None:
    """an EFI disk, a TPM state and cloud-init: migration, rollback, clone"""
    guest = create(center, center.nodes["alpha"], 140,
                   "--bios ovmf --efidisk0 duet:1,efitype=4m --ciuser ada "
                   "--tpmstate0 duet:1,version=v2.0 --ide2 duet:cloudinit")
    guest.qm("set", "--memory 128")
    assert not has_boot_order(guest)
    assert "Successfully authored TPM state" in guest.qm("start")
    wait_until("OVMF stores its variables", lambda: has_boot_order(guest), 3)
    assert contains(guest, "ide2", b"user: ada")
    guest.qm("snapshot", "first")
    for target in "beta", "gamma", "alpha":
        migrate(guest, target)
        assert monitor(guest, "query-status")["running"]
    guest.qm("set", "--ciuser bob")
    guest.qm("cloudinit update")
    assert contains(guest, "ide2", b"user: bob")
    guest.qm("rollback", "first")
    start_with_old_state(guest)
    assert contains(guest, "ide2", b"user: ada")
    guest.stop()
    guest.qm("delsnapshot", "first")
    guest.qm("template")
    guest.qm("clone", "141 --target gamma")
    clone = Guest(center, 141)
    start_with_old_state(clone)
    clone.destroy()
    guest.destroy()
