#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""cut-images.py TOOL-IMPORT SEED CUTS: a property of imports.

Makes images of each format in the present folder, also chains and sets of
extents.  Each must be imported with its exact data.  Then each of its files is
cut at CUTS random places, and the import must be identical or refused.
"""
import os
import random
import shutil
import struct
import subprocess
import sys

KIB, MIB = 1 << 10, 1 << 20
SIZE = 6 * MIB
tool, seed, cuts = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
dice = random.Random(seed)


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, data):
    with open(path, "wb") as file:
        file.write(data)


def changed(disk):
    """Returns DISK with some new ranges: noise, text and zeros."""
    disk = bytearray(disk)
    for _ in range(6):
        length = 512 * dice.randint(1, 400)
        at = 512 * dice.randint(0, (len(disk) - length) // 512)
        disk[at:at + length] = dice.choice([
            dice.randbytes(length), dice.randbytes(length // 2).hex().encode(),
            bytes(length)])
    disk[-512:] = dice.randbytes(256).hex().encode()
    return bytes(disk)


def convert(disk, name, format, *options):
    write("../source", disk)
    run("qemu-img", "convert", "-f", "raw", "-O", format, *options,
        "../source", name)


def single(name, format, *options):
    def make():
        disk = changed(bytes(SIZE))
        convert(disk, name, format, *options)
        return name, format, disk
    return make


def chain(*layers):
    """Each layer is a name and a format, and the base comes first."""
    def make():
        disk = changed(bytes(SIZE))
        convert(disk, *layers[0])
        for (below, below_format, *_), (name, format) in zip(layers,
                                                             layers[1:]):
            before, disk = disk, changed(disk)
            run("qemu-img", "create", "-f", format, "-b", below, "-F",
                below_format, name)
            commands = []
            for at in range(0, SIZE, 64 * KIB):
                part = disk[at:at + 64 * KIB]
                if part != before[at:at + 64 * KIB]:
                    write(f"../part{at}", part)
                    how = f"-s ../part{at}" if any(part) else "-z"
                    commands += ["-c", f"write {how} {at} 64k"]
            run("qemu-io", "-f", format, *commands, name)
        return name, format, disk
    return make


def extents():
    """qemu-img splits a disk only at 2 GiB."""
    parts = [changed(bytes(SIZE // 3)) for _ in range(3)]
    write("one.vmdk", bytes(1024) + parts[0])
    convert(parts[1], "two.vmdk", "vmdk")
    write("three.vmdk", parts[2])
    sectors = SIZE // 3 // 512
    write("disk.vmdk", f"""# Disk DescriptorFile
version=1
CID=12345678
parentCID=ffffffff
createType="twoGbMaxExtentFlat"

# Extent description
RW {sectors} FLAT "one.vmdk" 2
RW {sectors} SPARSE "two.vmdk"
RW {sectors} VMFS "three.vmdk"

ddb.adapterType = "ide"
""".encode())
    return "disk.vmdk", "vmdk", b"".join(parts)


def compressed_qcow():
    """qemu-img cannot compress this format."""
    run("qemu-img", "create", "-f", "qcow", "disk.qcow", "6M")
    run("qemu-io", "-c", "write -c -P 7 4k 4k", "disk.qcow")
    return "disk.qcow", "qcow", (bytes(4096) + b"\7" * 4096).ljust(SIZE, b"\0")


def late_table():
    """The last thing in the file is a table, which only hides older data."""
    disk = dice.randbytes(SIZE)
    convert(disk, "base.qcow2", "qcow2")
    run("qemu-img", "create", "-f", "qcow2", "-b", "base.qcow2", "-F", "qcow2",
        "-o", "cluster_size=4k", "top.qcow2")
    run("qemu-io", "-c", "write -z 4M 2M", "top.qcow2")
    return "top.qcow2", "qcow2", disk[:4 * MIB] + bytes(2 * MIB)


def edit_footers(name, at, value):
    image = bytearray(read(name))
    footer = image[-512:]
    footer[at:at + len(value)] = value
    footer[64:68] = bytes(4)
    footer[64:68] = struct.pack(">I", ~sum(footer) & 0xffffffff)
    image[-512:] = footer
    if image[:8] == b"conectix":
        image[:512] = footer
    write(name, image)


def foreign_vhd(subformat):
    """Other programs round the geometry down, and state the exact size."""
    def make():
        made = single("disk.vhd", "vpc", "-o",
                      f"subformat={subformat},force_size=on")()
        edit_footers("disk.vhd", 28, b"vbox")
        edit_footers("disk.vhd", 56, struct.pack(">HBB", SIZE // 512 // 68, 4,
                                                 17))
        return made
    return make


IMAGES = {
    "qcow": single("disk.qcow", "qcow"),
    "qcow, compressed": compressed_qcow,
    "qcow2": single("disk.qcow2", "qcow2"),
    "qcow2, a comma in its name": single("./a,b:c.qcow2", "qcow2", "-o",
                                         "compat=0.10,cluster_size=512"),
    "qcow2, zlib": single("disk.qcow2", "qcow2", "-c"),
    "qcow2, zstd": single("disk.qcow2", "qcow2", "-c", "-o",
                          "compression_type=zstd"),
    "qcow2, subclusters": single("disk.qcow2", "qcow2", "-o", "extended_l2=on"),
    "qcow2, preallocated": single("disk.qcow2", "qcow2", "-o",
                                  "preallocation=metadata"),
    "qcow2, data file": single("disk.qcow2", "qcow2", "-o", "data_file=data"),
    "qcow2, late table": late_table,
    "qed": single("disk.qed", "qed"),
    "parallels": single("disk.hds", "parallels"),
    "vdi": single("disk.vdi", "vdi"),
    "vdi, static": single("disk.vdi", "vdi", "-o", "static=on"),
    "vhd, dynamic": foreign_vhd("dynamic"),
    "vhd, fixed": foreign_vhd("fixed"),
    "vhdx": single("disk.vhdx", "vhdx", "-o", "block_size=1M"),
    "vhdx, fixed": single("disk.vhdx", "vhdx", "-o", "subformat=fixed"),
    **{f"vmdk, {kind}": single("disk.vmdk", "vmdk", "-o", f"subformat={kind}")
       for kind in ("monolithicSparse", "monolithicFlat", "streamOptimized",
                    "twoGbMaxExtentSparse")},
    "vmdk, extents": extents,
    "chain of qcow2": chain(("1.qcow2", "qcow2", "-c"), ("2.qcow2", "qcow2"),
                            ("3.qcow2", "qcow2")),
    "chain of vmdk": chain(("1.vmdk", "vmdk", "-o", "subformat=monolithicFlat"),
                           ("2.vmdk", "vmdk")),
    "mixed chain": chain(("1.vdi", "vdi"), ("2.qed", "qed"),
                         ("3.qcow2", "qcow2")),
    "chain on a raw file": chain(("1.raw", "raw"), ("2.qcow2", "qcow2")),
}


def import_image(name, format):
    """Returns the data, or the message of a refusal."""
    done = subprocess.run([tool, name, "../volume", *filter(None, [format])],
                          stderr=subprocess.PIPE, text=True)
    assert done.returncode in (0, 1), done.stderr
    if done.returncode:
        assert "duetctl: " in done.stderr, "refused without a message"
        assert not os.path.exists("../volume"), "a refusal has left a file"
        return done.stderr
    data = read("../volume")
    os.remove("../volume")
    return data


def choose_length(size):
    """Headers and tables are near the ends.  A full disk cuts at a block."""
    distance = int(size ** dice.random())
    length = dice.choice([dice.randrange(size), distance - 1, size - distance])
    return dice.choice([length, length // 512 * 512])


def enter_new_folder():
    os.chdir("..")
    shutil.rmtree("image")
    os.mkdir("image")
    os.chdir("image")


def check_cuts(title, make):
    name, format, disk = make()
    found = import_image(name, format)
    assert found == disk, f"{title}: {found[:300]!r}"
    refused = tried = 0
    for path in sorted(set(os.listdir()) - {"1.raw"}):
        whole = read(path)
        for _ in range(cuts):
            length = choose_length(len(whole))
            given = dice.choice([format, format, None])
            os.truncate(path, length)
            found = import_image(name, given)
            assert isinstance(found, str) or found == disk, (
                f"{title}: wrong data after {path} was cut from {len(whole)} "
                f"to {length} bytes, with the format {given}")
            write(path, whole)
            tried += 1
            refused += isinstance(found, str)
    print(f"{title}: {refused} of {tried} are refused")


def must_refuse(name, format, words):
    found = import_image(name, format)
    assert isinstance(found, str) and words in found, f"{name}: {found[:300]!r}"


def edit(name, old, new):
    assert old in read(name)
    write(name, read(name).replace(old, new))


def check_whole_files():
    """QEMU reads these files without an error, and gets wrong data."""
    foreign_vhd("dynamic")()
    edit_footers("disk.vhd", 60, struct.pack(">I", 4))
    must_refuse("disk.vhd", None, "differences to a parent")
    # The guest of a fixed VHD has stored a dynamic one at its first sector.
    foreign_vhd("dynamic")()
    convert(read("disk.vhd"), "outer.vhd", "vpc", "-o", "subformat=fixed")
    must_refuse("outer.vhd", None, "header of another VHD")

    enter_new_folder()
    extents()
    os.truncate("two.vmdk", 60)
    must_refuse("disk.vmdk", "vmdk", "ends too early")
    extents()
    edit("disk.vmdk", b"parentCID=ffffffff", b"parentCID=00000001")
    must_refuse("disk.vmdk", "vmdk", "differences to a parent")
    extents()
    edit("disk.vmdk", b'VMFS "three.vmdk"', b"ZERO")
    must_refuse("disk.vmdk", "vmdk", "would leave out")
    extents()
    edit("disk.vmdk", b"# Extent description", b"")
    must_refuse("disk.vmdk", "vmdk", "or read twice")
    must_refuse("three.vmdk", None, "use --format=raw")

    # The guest of a raw backing file has stored an image at its first sector.
    convert(bytes(SIZE), "guest.raw", "qcow2")
    run("qemu-img", "create", "-f", "qcow2", "-b", "guest.raw", "-F", "raw",
        "top.qcow2", "6M")
    edit("top.qcow2", b"\xe2\x79\x2a\xca", b"\x01\x02\x03\x04")
    must_refuse("top.qcow2", "qcow2", "does not state the format")


print("seed", seed)
os.mkdir("image")
os.chdir("image")
for title, make in IMAGES.items():
    check_cuts(title, make)
    enter_new_folder()
check_whole_files()
