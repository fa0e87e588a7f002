# SPDX-License-Identifier: BSD-3-Clause
"""The disk of one node, which can be full, slow, or replaced."""

import contextlib
import ctypes
import os
import shutil
import subprocess

MIB = 1 << 20
CLONE_NEWNS = 0x20000
TMPFS_BYTES = 4096 * MIB


def enter_mount_namespace() -> bool:
    """Makes later mounts private, so that they end with this process.  Returns
    false if that is not permitted."""
    return ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0 and subprocess.run(
        ['mount', '--make-rprivate', '/'], check=False).returncode == 0


def may_share(folder: str) -> bool:
    """Returns true if the file system of FOLDER may have reflinks."""
    kind = subprocess.check_output(['stat', '-f', '-c', '%T', folder])
    return kind.strip() not in (b'ext2/ext3', b'tmpfs')


class Disk:
    """A folder.  Only a disk IN_MEMORY, which is a tmpfs, can be filled."""

    def __init__(self, folder: str, in_memory: bool) -> None:
        self.folder = folder
        self.in_memory = in_memory
        self.image = os.path.join(folder, 'img')
        self.delay_file = folder + '.delay'  # see preload-slow-sync.c
        self.is_full = False
        self.delay_ms = 0
        os.mkdir(folder)
        if in_memory:
            self._mount('-t', 'tmpfs', '-o', f'size={TMPFS_BYTES}', 'none')

    def _mount(self, *options: str) -> None:
        subprocess.run(['mount', *options, self.folder], check=True)

    def fill(self, leave_bytes: int) -> None:
        """Shrinks the disk, and fills all but LEAVE_BYTES with a file."""
        used = shutil.disk_usage(self.folder).used
        self._mount('-o', f'remount,size={used + 32 * MIB}')
        with open(os.path.join(self.folder, 'junk'), 'wb', 0) as junk:
            with contextlib.suppress(OSError):
                while True:
                    junk.write(bytes(MIB))
            junk.truncate(max(junk.tell() - leave_bytes, 0))
        self.is_full = True

    def make_room(self) -> None:
        if self.is_full:
            self._mount('-o', f'remount,size={TMPFS_BYTES}')
            os.unlink(os.path.join(self.folder, 'junk'))
            self.is_full = False

    def delay_syncs(self, delay_ms: int) -> None:
        with open(self.delay_file, 'w', encoding='ascii') as file:
            file.write(str(delay_ms))
        self.delay_ms = delay_ms

    def snapshot_bytes(self) -> int:
        total = 0
        for folder, _, names in os.walk(self.image + '.snapshots'):
            for name in names:
                # The node deletes files in the background.
                with contextlib.suppress(FileNotFoundError):
                    total += os.stat(os.path.join(folder, name)).st_blocks * 512
        return total

    def erase(self) -> None:
        for entry in os.scandir(self.folder):
            if entry.is_dir():
                shutil.rmtree(entry.path)
            else:
                os.unlink(entry.path)

    def save(self) -> None:
        """Copies the files out of a tmpfs, so that they can be examined."""
        if self.in_memory:
            subprocess.run(['cp', '-a', self.folder, self.folder + '.saved'],
                           check=False)

    def remove(self) -> None:
        self.delay_syncs(0)
        self.erase()
        if self.in_memory:
            subprocess.run(['umount', self.folder], check=True)
        os.rmdir(self.folder)
