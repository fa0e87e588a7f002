# SPDX-License-Identifier: BSD-3-Clause
"""A third machine, on which duet can install a witness.  Each host has a cable
of its own to it, so the machine is independent of the paths between them."""
import glob
import os
from typing import List

import host


class Witness:
    def __init__(self, name: str, number: int, hosts: List[host.Host]) -> None:
        """NUMBER selects the subnet, and is 0 or 1."""
        self.machine = host.Host(name, os.path.dirname(hosts[0].folder),
                                 hosts[0].disk_mib, hosts[0].file_system)
        self.name = name        # also that of the hosts' network device
        self.address = "203.0.113.%d" % (128 * number + 3)
        self.destination = "root@" + self.address
        self.is_up = False
        host.shell('ip -n "$1" addr add "$2" dev lo', self.machine.network,
                   self.address)
        for offset, one in enumerate(hosts, 128 * number + 1):
            host.shell("""ip -n "$1" link add "$2" type veth peer "$4" netns $3
                ip -n "$1" addr add "$5/25" dev "$2"
                ip -n "$1" link set "$2" up
                ip -n "$3" link set "$4" up
                ip -n "$3" route add "$5" dev "$4" """, one.network, name,
                       self.machine.network, one.name, "203.0.113.%d" % offset)

    def __str__(self) -> str:
        return self.name

    def boot(self) -> None:
        if not self.is_up:
            self.drop_packets("del", check=False)
            self.machine.boot()
            self.is_up = True

    def switch_off(self) -> None:
        """The hosts get no last packet from this machine."""
        self.drop_packets("add")
        host.cut_power(self.machine)
        self.is_up = False

    def drop_packets(self, action: str, check: bool = True) -> None:
        host.shell('ip -n "$1" rule "$2" pref 1 blackhole'
                   + ("" if check else " 2> /dev/null || true"),
                   self.machine.network, action)

    def instances(self) -> List[str]:
        """Returns the ids of which the machine has a unit or data."""
        upper = self.machine.folder + "/upper"
        units = glob.glob(upper + "/etc/systemd/system/duet-witness-*.service")
        folders = glob.glob(upper + "/var/lib/duet-witness/*")
        return sorted({os.path.splitext(one)[0][-8:]
                       for one in units + folders})
