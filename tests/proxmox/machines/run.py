#!/usr/bin/python3 -u
# SPDX-License-Identifier: BSD-3-Clause
"""PVE_SRC=CLONES run.py PACKAGES [STEP...]

Runs virtual machines on duet with Proxmox VE's own qm and HA manager, on three
test hosts with Debian 13.  PACKAGES is the folder with duet's packages.  The
logs go to PACKAGES/../machines.  docs/dev/testing.md lists the CLONES."""
import os
import re
import signal
import sys
import time
from typing import Callable

HERE = os.path.dirname(os.path.realpath(__file__))
sys.path += [HERE + "/..", HERE + "/../../hosts"]

import failures  # noqa: E402
import host  # noqa: E402
import operations  # noqa: E402
from datacenter import Datacenter, wait_until  # noqa: E402
from guest import Guest, create, verify  # noqa: E402

LOCK_SECONDS = 60       # then Proxmox VE aborts the task
STEPS = {step.__name__: step for step in (
    operations.migration, operations.clones, operations.moves,
    operations.second_storage, operations.borrowed_disk, operations.backup,
    operations.firmware, failures.failed_migration, failures.lost_source,
    failures.hung_host, failures.maintenance, failures.power_cut,
    failures.cold_start)}


def set_up(center: Datacenter, packages: str) -> None:
    host.shell("""cp "$2"/{duet-proxmox,duet-tools,nbdkit-}* "$1/alpha/home"
        cd "$1"
        as --32 -o guest.o "$3/guest.s"
        ld -m elf_i386 -Ttext=0x7c00 -e 0x7c00 --oformat binary -o guest.img \\
          guest.o
        truncate -s 8M guest.img
        for home in */system/home; do cp guest.img "$home"; done""",
               center.folder, packages, HERE)
    center.boot()
    center.nodes["alpha"].output("./duet-proxmox setup --yes")


def run_step(center: Datacenter, step: Callable[[Datacenter], None],
             bystander: Guest) -> None:
    began, center.longest_lock = time.monotonic(), 0
    step(center)
    verify(bystander)
    assert center.longest_lock < LOCK_SECONDS - 1, "the lock has expired"
    used = set(host.shell(r'grep -rohP "duet:\K[\w-]+" "$1"/nodes/*/qemu-*',
                          center.pve).split())
    for node in center.nodes.values():
        wait_until("%s lists only the disks of guests" % node.name,
                   lambda: set(node.volumes()) == used, 3)
    center.await_health()
    print("ok   %s (%d s, longest lock %.1f s)" % (
        step.__doc__, time.monotonic() - began, center.longest_lock))


def check_polls(center: Datacenter) -> None:
    for name, node in center.nodes.items():
        polls = re.findall(r"poll: active=(\d)", node.journal("-t", "pvestatd"))
        assert set(polls) == {"1"}, "the storage was inactive on " + name
    print("ok   pvestatd has always found the storage active")


def main(packages: str = "", *names: str) -> None:
    if not packages or not os.environ.get("PVE_SRC") or names - STEPS.keys():
        sys.exit("%s\nThe steps are: %s" % (__doc__, " ".join(STEPS)))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    debian = os.path.realpath("build-deps/machines/trixie-hosts")
    host.shell('"$@"', HERE + "/debian.sh", debian)
    center = Datacenter(debian)
    try:
        set_up(center, packages)
        bystander = create(center, center.nodes["alpha"], 100, "--onboot 1")
        bystander.start()
        for name in names or STEPS:
            run_step(center, STEPS[name], bystander)
        check_polls(center)
    finally:
        center.save_logs(packages + "/../machines")


if __name__ == "__main__":
    main(*sys.argv[1:])
