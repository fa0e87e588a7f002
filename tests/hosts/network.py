# SPDX-License-Identifier: BSD-3-Clause
"""Three switches for all machines of the test.  eth0 is the cluster's network,
eth1 is for replication, and eth2 leads to the witness."""
import atexit
import os
from typing import List

import host

DEVICES = ["eth0", "eth1", "eth2"]


class Network:
    def __init__(self) -> None:
        self.name = "pve%d-switch" % os.getpid()
        self.machines: List[host.Host] = []
        host.shell('ip netns add "$1"', self.name)
        atexit.register(host.shell, 'ip netns del "$1"', self.name)
        for device in DEVICES:
            host.shell('ip -n "$1" link add "$2" up type bridge', self.name,
                       device)

    def plug(self, machine: host.Host, devices: List[str]) -> None:
        """The machine's devices are down.  The plugin has 25 seconds to create
        a disk, and cannot spend ten of them on ARP for a host that is off."""
        self.machines.append(machine)
        for device in devices:
            host.shell("""ip -n "$1" link add "$2" type veth peer "$3" netns $4
                ip -n "$4" link set "$3" master "$2" up
                ip -n "$1" ntable change name arp_cache dev "$2" retrans 250""",
                       machine.network, device,
                       "%s-%d" % (device, len(self.machines)), self.name)

    def forget_neighbours(self) -> None:
        """Call when a machine has left, or has taken another one's address."""
        host.shell('for one; do ip -n "$one" neigh flush all; done',
                   *(one.network for one in self.machines))
