# SPDX-License-Identifier: BSD-3-Clause
"""Migrations that fail, and hosts that hang, lose their power, or are in
maintenance."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator

import host
from datacenter import Datacenter, Node, wait_until
from guest import Guest, create, verify
from operations import image, migrate, monitor

# What tasks report while a host does not answer.
ABSENCE = r"is degraded|WARNINGS|with \d+ warning"
# QEMU sends a small guest within seconds, whatever its limit is.
SLOW_TO_MIGRATE = "--memory 2048"


def hung_host(center: Datacenter) -> None:
    """each task that takes the storage lock succeeds while a host hangs"""
    alpha = center.nodes["alpha"]
    guest = create(center, alpha, 200)
    node = center.without_copy(guest.volume("virtio0"))
    guest.qm("migrate", node.name)
    guest.start()
    guest.stop()
    # A host without a copy asks the disk's first host first.
    with alpha.hanging():
        guest.qm("template", accept=ABSENCE)
        guest.qm("clone", "201", ABSENCE)
        other = create(center, node, 202, accept=ABSENCE)
        other.qm("disk move", "virtio0 --target-vmid 201 "
                 "--target-disk virtio1", ABSENCE)
        clone = Guest(center, 201)
        clone.use_second_disk()
        clone.expect(guest.content)
        clone.start(ABSENCE)
        clone.stop()
        for one in clone, other, guest:
            one.qm("destroy", accept=ABSENCE)


@contextlib.contextmanager
def failing_migration(guest: Guest, target: Node) -> Iterator[None]:
    """Yields while the memory is copied slowly.  The caller breaks that."""
    with ThreadPoolExecutor(1) as pool:
        task = pool.submit(
            guest.node().attempt, "qm migrate %d %s --online --bwlimit 16"
            % (guest.vmid, target.name))
        wait_until("the migration begins", lambda: task.done() or monitor(
            guest, "query-migrate").get("status") == "active")
        assert not task.done(), task.result().stdout
        verify(guest)
        yield
        assert task.result().returncode != 0


def failed_migration(center: Datacenter) -> None:
    """a guest keeps its disks if its migration is cancelled or fails"""
    alpha, beta, gamma = center.nodes.values()
    guest = create(center, alpha, 230, "--tpmstate0 duet:1,version=v2.0")
    guest.qm("set", SLOW_TO_MIGRATE)
    guest.start()
    with failing_migration(guest, beta):
        monitor(guest, "migrate_cancel")
    verify(guest)
    with failing_migration(guest, gamma):
        gamma.output("kill -9 $(cat /run/qemu-server/230.pid)")
    verify(guest)
    for node in center.nodes.values():
        node.output("duetctl attach --proxy " + guest.volume("virtio0"))
        assert "not permitted" in node.attempt(
            "qemu-io -c 'write 0 8M' " + image(guest, "virtio0")).stdout
    for target in "gamma", "alpha", "gamma", "beta":
        migrate(guest, target)
        verify(guest)
    assert guest.boots == 1
    guest.destroy()


def lost_source(center: Datacenter) -> None:
    """a guest starts elsewhere if its host dies during a migration"""
    alpha, beta, _ = center.nodes.values()
    guest = create(center, beta, 240)
    guest.qm("set", SLOW_TO_MIGRATE)
    guest.start()
    with failing_migration(guest, alpha):
        beta.cut_power()
    guest.check_stopped()
    alpha.output("mv /etc/pve/nodes/beta/qemu-server/240.conf "
                 "/etc/pve/nodes/alpha/qemu-server/")
    guest.qm("unlock")
    guest.qm("stop", accept=ABSENCE)
    guest.start(ABSENCE)
    beta.power_on()
    center.await_health()
    migrate(guest, "beta")
    verify(guest)
    guest.destroy()


def is_started(guest: Guest) -> bool:
    state = guest.center.ha_status().get("service_status", {}).get(
        "vm:%d" % guest.vmid, {})
    return bool(state.get("state") == "started" and state.get("running"))


def highly_available(center: Datacenter, node: Node, vmid: int) -> Guest:
    """The HA manager must not hide a failed start by a second attempt."""
    guest = create(center, node, vmid)
    node.task("ha-manager add vm:%d --state started --max_restart 0 "
              "--max_relocate 0" % vmid)
    wait_until("the HA manager starts the guest", lambda: is_started(guest))
    verify(guest)
    return guest


def remove(guest: Guest) -> None:
    guest.node().task("ha-manager remove vm:%d" % guest.vmid)
    wait_until("the HA manager drops the guest", lambda: not is_started(guest))
    guest.destroy()


def is_in_maintenance(center: Datacenter) -> bool:
    return "maintenance" in center.nodes["alpha"].attempt("duetctl list").stdout


def maintenance(center: Datacenter) -> None:
    """duet follows the HA manager's maintenance mode, also over a reboot"""
    alpha, beta = center.nodes["alpha"], center.nodes["beta"]
    guest = highly_available(center, beta, 210)
    alpha.task("ha-manager crm-command node-maintenance enable beta")
    wait_until("the guest leaves beta",
               lambda: guest.node() != beta and is_started(guest))
    wait_until("the maintenance begins", lambda: is_in_maintenance(center), 3)
    beta.shut_down()
    verify(guest)
    assert is_in_maintenance(center)
    beta.power_on()
    alpha.task("ha-manager crm-command node-maintenance disable beta")
    wait_until("the guest returns",
               lambda: guest.node() == beta and is_started(guest))
    wait_until("the maintenance ends", lambda: not is_in_maintenance(center), 3)
    verify(guest)
    assert guest.boots == 1
    remove(guest)


def power_cut(center: Datacenter) -> None:
    """the HA manager recovers a guest after a power cut, with all its writes"""
    gamma = center.nodes["gamma"]
    guest = highly_available(center, gamma, 220)
    gamma.cut_power()
    began = time.monotonic()
    guest.check_stopped()
    verify(guest)
    print("     the guest writes after %d s" % (time.monotonic() - began))
    wait_until("the HA manager sees the guest", lambda: is_started(guest))
    gamma.power_on()
    center.await_health()
    guest.node().task("ha-manager migrate vm:220 gamma")
    wait_until("the guest returns",
               lambda: guest.node() == gamma and is_started(guest))
    verify(guest)
    assert guest.boots == 2
    remove(guest)


def cold_start(center: Datacenter) -> None:
    """twenty guests start by themselves after a power cut of all hosts"""
    nodes = list(center.nodes.values())
    with ThreadPoolExecutor(len(nodes)) as pool:
        guests = list(pool.map(lambda vmid: create(
            center, nodes[vmid % 3], vmid, "--onboot 1 --start 1"),
            range(300, 320)))
    verify(*guests)
    for node in nodes:
        node.set_link("down")
    host.cut_power(*nodes)
    for guest in guests:
        guest.check_stopped()
    began = time.monotonic()
    for node in nodes:
        node.power_on()
    verify(*guests)
    print("     all guests write after %d s" % (time.monotonic() - began))
