#!/usr/bin/python3 -IS
# SPDX-License-Identifier: BSD-3-Clause
"""The disks of a test host, and its power cut.

  disks.py create FOLDER [MIB [ext4|xfs]]   the size is that of the data disk
  disks.py cut FOLDER PID [FOLDER PID...]   PID is the host's first process
  disks.py fill|enlarge FOLDER              the thin pool below the data disk
  disks.py remove FOLDER

Each disk is a file system on a loop device, whose image is in memory.  The
system disk is mounted at FOLDER/system, and the data disk at FOLDER/disk.  Both
are mounted also while the host is off.  With KEEP=1, "remove" leaves the images
in FOLDER.  A disk that has to be slow, or to get bad sectors, uses the loop
device of tool-slow-disk."""
import contextlib
import errno
import fcntl
import os
import select
import signal
import struct
import subprocess
import sys
import time
from typing import Callable, Dict, Iterator, List

SYSTEM_MIB = 8 << 10
DATA_MIB = 64 << 10
POOL_RESERVE = 256 << 10        # bytes that are left when a pool gets full
PATIENCE = 120
# ext4 and XFS share this ioctl.  With the flag, it writes neither data nor log.
FS_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
LOOP_CLR_FD, BLKFLSBUF = 0x4C01, 0x1261
QUEUE = 32                      # requests that a slow disk accepts at a time
MKFS = {
    "ext4": "mkfs.ext4 -q -m 0 -b 4096 -I 256 -i 65536 -J size=4 "
            "-O ^resize_inode,sparse_super2 "
            "-E nodiscard,lazy_itable_init,lazy_journal_init",
    "xfs": "mkfs.xfs -q -K"}
# By default, ext4 commits its log every five seconds.  That would hide a
# missing sync whenever the test is slow.
OPTIONS = {"ext4": "noinit_itable,commit=600", "xfs": "defaults"}


def run(*words: str) -> None:
    subprocess.run(words, check=True)


def read(path: str) -> str:
    """Returns an empty string if the file is missing, or disappears."""
    try:
        with open(path) as file:
            return file.read().rstrip("\n")
    except OSError:
        return ""


def wait_while(is_used: Callable[[], bool], path: str) -> None:
    end = time.monotonic() + PATIENCE
    while is_used():
        if time.monotonic() > end:
            raise OSError("a process still uses %s" % path)
        time.sleep(0.02)


class Disk:
    def __init__(self, folder: str, name: str) -> None:
        self.path = os.path.join(os.path.realpath(folder), name)
        self.memory = self.path + ".memory"
        self.image = self.memory + "/image"
        self.kind_file = self.path + ".kind"
        # These exist while tool-slow-disk serves the image.
        self.tool_folder = self.path + ".tool"
        self.device_file = self.path + ".device"

    def create(self, mib: int, kind: str) -> None:
        os.makedirs(self.memory)
        run("mount", "-t", "tmpfs", "-o", "size=%dM" % mib, "tmpfs",
            self.memory)
        with open(self.kind_file, "w") as file:
            file.write(kind)
        with open(self.image, "w") as file:
            file.truncate(mib << 20)
        run(*MKFS[kind].split(), self.image)
        self.mount()

    def mount(self) -> None:
        kind = read(self.kind_file)
        os.mkdir(self.path)
        source = [read(self.device_file)] if self.has_tool() \
            else ["-o", "loop", self.image]
        run("mount", "-t", kind, "-o", OPTIONS[kind], *source, self.path)

    def has_tool(self) -> bool:
        return os.path.exists(self.device_file)

    def start_tool(self) -> None:
        """The disk must be unmounted.  The tool ends with this process."""
        os.mkdir(self.tool_folder)
        with open(self.device_file, "w") as file:
            subprocess.run(
                [os.environ.get("BUILD", "build") + "/tests/tool-slow-disk",
                 self.tool_folder, self.image, str(QUEUE), str(os.getpid())],
                stdout=file, check=True)

    def tell_tool(self, command: str) -> None:
        """The top of tool-slow-disk.c lists the commands."""
        with open(self.tool_folder + "/control", "w") as file:
            file.write(command + "\n")

    def stop_tool(self) -> None:
        """The disk must be unmounted."""
        os.remove(self.device_file)
        self.tell_tool("end")
        wait_while(lambda: os.path.ismount(self.tool_folder), self.tool_folder)
        os.rmdir(self.tool_folder)

    def is_own_device(self, device: int) -> bool:
        if self.has_tool():
            return device == os.stat(read(self.device_file)).st_rdev
        return read("/sys/dev/block/%d:%d/loop/backing_file" % (
            os.major(device), os.minor(device))) == self.image

    def shut_down(self) -> None:
        """Afterwards, nothing reaches the image.  The ioctl would stop any file
        system, so the open folder must be on this disk's own loop device."""
        try:
            folder = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        except OSError as error:
            if error.errno == errno.EIO:        # XFS is shut down already
                return
            raise
        try:
            if not self.is_own_device(os.fstat(folder).st_dev):
                raise OSError("%s is not the disk of a test host" % self.path)
            fcntl.ioctl(folder, FS_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(folder)

    def unmount(self) -> None:
        """Other mount namespaces may have copied the mount.  The removal of the
        mount point ends those copies."""
        run("umount", "--lazy", "--no-canonicalize", self.path)
        os.rmdir(self.path)

    def is_in_use(self) -> bool:
        """True while the file system exists, with its cache."""
        if not self.has_tool():
            return any(
                read("/sys/block/%s/loop/backing_file" % one) == self.image
                for one in os.listdir("/sys/block"))
        try:
            device = os.open(read(self.device_file), os.O_RDONLY | os.O_EXCL)
        except OSError as error:
            if error.errno == errno.EBUSY:
                return True
            raise
        fcntl.ioctl(device, BLKFLSBUF)      # the device has a cache too
        os.close(device)
        return False

    @contextlib.contextmanager
    def unmounted(self) -> Iterator[None]:
        """The host must be off."""
        self.unmount()
        wait_while(self.is_in_use, self.path)
        yield
        self.mount()

    def remount(self) -> None:
        with self.unmounted():
            pass

    def fill_pool(self) -> None:
        """As on a thin volume whose pool is full: the file system shows room,
        but soon only blocks that are in use can be written."""
        run("sync", "--file-system", self.path)
        run("fstrim", self.path)
        self.resize_pool(os.stat(self.image).st_blocks * 512 + POOL_RESERVE)

    def enlarge_pool(self) -> None:
        self.resize_pool(os.path.getsize(self.image))

    def resize_pool(self, size: int) -> None:
        run("mount", "-o", "remount,size=%d" % size, self.memory)

    def remove(self) -> None:
        """Also removes a disk that was created only in part."""
        if os.path.ismount(self.path):
            if os.environ.get("KEEP"):
                run("sync", "--file-system", self.path)
                run("cp", "--sparse=always", self.image, self.path + ".img")
            self.shut_down()
            self.unmount()
        if self.has_tool():
            self.stop_tool()
        if os.path.ismount(self.memory):
            run("umount", "--lazy", self.memory)
            os.rmdir(self.memory)


def disks_of(folder: str) -> List[Disk]:
    return [Disk(folder, "system"), Disk(folder, "disk")]


def create(folder: str, mib: int = DATA_MIB, kind: str = "ext4") -> None:
    """XFS needs at least 300 MiB."""
    system, data = disks_of(folder)
    system.create(SYSTEM_MIB, kind)
    data.create(mib, kind)


def detach_loop(name: str, sequence: str) -> None:
    """If the device was detached meanwhile, it has another sequence number, and
    may belong to another test.  While it is open, its owner cannot change."""
    number = "/sys/block/%s/diskseq" % name
    if read(number) == sequence:
        with open("/dev/" + name, "rb", buffering=0) as device:
            if read(number) == sequence:
                fcntl.ioctl(device, LOOP_CLR_FD)


def remove(folder: str) -> None:
    """Also detaches the loop devices that losetup.sh has recorded."""
    for line in read(folder + "/journal/loop-devices").splitlines():
        try:
            detach_loop(*line.split())
        except OSError as error:
            if error.errno != errno.ENXIO:      # it is being detached
                raise
    for disk in disks_of(folder):
        disk.remove()


def kill_others(first: int) -> None:
    """Kills the other processes in a host's pid namespace at once.  If FIRST
    died before them, a command could still react to a failed systemctl."""
    os.kill(first, signal.SIGSTOP)
    subprocess.run(["nsenter", "--target", str(first), "--pid",
                    "sh", "-c", "[ $PPID = 0 ] && kill -KILL -1"], check=False)


def cut(hosts: Dict[str, int], reap: Callable[[], None] = lambda: None) -> None:
    """HOSTS has the folder and the first process of each running host.  The
    processes die first, so that none of them sees an I/O error.  REAP must end
    their parents, unless those end by themselves."""
    # The end of a mount namespace would sync the system disk.
    namespaces = [os.open("/proc/%d/ns/mnt" % pid, os.O_RDONLY)
                  for pid in hosts.values()]
    processes = [os.pidfd_open(pid) for pid in hosts.values()]
    for pid in hosts.values():
        kill_others(pid)
    for process in processes:
        signal.pidfd_send_signal(process, signal.SIGKILL)
    for process in processes:
        if not select.select([process], [], [], PATIENCE)[0]:
            raise OSError("the processes of a host do not end")
    reap()
    disks = [disk for folder in hosts for disk in disks_of(folder)]
    for disk in disks:
        disk.shut_down()
    for descriptor in namespaces + processes:
        os.close(descriptor)
    for disk in disks:
        disk.remount()
    for folder in hosts:
        with open(folder + "/cut-at", "w") as file:     # for boot-host.sh
            file.write("%d\n" % time.time())


def main(step: str = "", *words: str) -> None:
    if step == "create" and words:
        create(words[0], int(words[1]) if words[1:] else DATA_MIB, *words[2:])
    elif step == "cut" and words and len(words) % 2 == 0:
        cut(dict(zip(words[::2], map(int, words[1::2]))))
    elif step == "fill" and len(words) == 1:
        disks_of(words[0])[1].fill_pool()
    elif step == "enlarge" and len(words) == 1:
        disks_of(words[0])[1].enlarge_pool()
    elif step == "remove" and len(words) == 1:
        remove(words[0])
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
