# SPDX-License-Identifier: BSD-3-Clause
"""A machine on which duet can install a witness.  Its network is independent of
the paths between the hosts."""
import glob
import os
from typing import List

import host
from network import Network


class Witness:
    def __init__(self, machine: host.Host, number: int,
                 network: Network) -> None:
        self.machine = machine
        self.name = machine.name
        self.address = "203.0.113.%d" % number
        self.destination = "root@" + self.address
        self.is_up = False
        network.plug(machine, ["eth2"])
        host.shell("""ip -n "$1" addr add "$2/24" dev eth2
            ip -n "$1" link set eth2 up
            ln -sf /etc/pve/priv/authorized_keys "$3/home/.ssh/" """,
                   machine.network, self.address, machine.folder)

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
