#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Mounts a folder of the test on a host that runs already.

Usage: share-mount.py FOLDER PID PATH, where PID is the init of that host.
"""

import ctypes
import os
import sys

# These numbers are the same on all architectures.
OPEN_TREE, MOVE_MOUNT = 428, 429
AT_FDCWD, OPEN_TREE_CLONE, MOVE_MOUNT_F_EMPTY_PATH = -100, 1, 4


def checked(result):
    if result == -1:
        sys.exit(f'share-mount.py: {os.strerror(ctypes.get_errno())}')
    return result


folder, pid, path = sys.argv[1:]
libc = ctypes.CDLL(None, use_errno=True)
tree = checked(libc.syscall(OPEN_TREE, AT_FDCWD, folder.encode(),
                            OPEN_TREE_CLONE))
root = os.open(f'/proc/{pid}/root', os.O_RDONLY)
checked(libc.setns(os.open(f'/proc/{pid}/ns/mnt', os.O_RDONLY), 0))
checked(libc.syscall(MOVE_MOUNT, tree, b'', root, path.lstrip('/').encode(),
                     MOVE_MOUNT_F_EMPTY_PATH))
