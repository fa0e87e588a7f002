# SPDX-License-Identifier: BSD-3-Clause
"""Checks that the addresses, keys and witness of the pair are in effect in the
running nodes and proxies of all volumes, and in the cluster's files."""
import glob
import os
import re
from typing import Any, Dict, Iterator, List
from urllib.parse import urlsplit

from cluster import Member
from rules import Broken, wait_for
from world import World

KEYS = ("pair.psk", "pair.nbd.psk")
Status = Dict[str, Any]


def read_conf(member: Member, name: str) -> str:
    with open("%s/conf/%s" % (member.machine.folder, name)) as file:
        return file.read()


def statuses(world: World, member: Member) -> Dict[str, Status]:
    return {one.volume(): member.status(one.volume()) for one in world.guests}


def witness_ids(member: Member) -> List[str]:
    return [one[-12:-4] for one in
            glob.glob(member.machine.folder + "/conf/witness-*.pem")]


def file_problems(world: World) -> Iterator[str]:
    alpha, beta = world.cluster.members
    witness = world.cluster.witness
    for name in "pair.conf", *KEYS:
        if read_conf(alpha, name) != read_conf(beta, name):
            yield "%s differs between the hosts" % name
    for member in alpha, beta:
        if os.path.exists(member.machine.folder + "/conf/pair.applying"):
            yield "%s has an unfinished command" % member
        found = witness_ids(member)
        if len(found) != bool(witness) or (
                witness and found[0] not in witness.instances()):
            yield "%s has the files of the witnesses %s" % (member, found)
    for one in world.cluster.third_machines:
        used = witness_ids(alpha) if one is witness else []
        if unused := set(one.instances()) - set(used) - world.lost_witnesses:
            yield "%s keeps the unused witnesses %s" % (one, sorted(unused))


def cluster_problems(world: World) -> Iterator[str]:
    """Only the pair's hosts have the storage, and rules in the firewall."""
    cluster = world.cluster
    with open(cluster.folder + "/storage.cfg") as file:
        found = [set(one.split(",")) for one in
                 re.findall(r"nodes (\S+)", file.read())]
    if found != [{one.name for one in cluster.members}]:
        yield "the storages have the hosts %s" % found
    wanted = {one.name: {one.peer.address(), cluster.address_of(one.peer)}
              for one in cluster.members}
    rules = {}
    for path in glob.glob(cluster.folder + "/nodes/*/host.fw"):
        with open(path) as file:
            if addresses := re.findall(r"-source (\S+)", file.read()):
                rules[path.split("/")[-2]] = set(addresses)
    if rules != wanted:
        yield "the firewall allows %s" % rules


def process_problems(world: World, member: Member) -> Iterator[str]:
    """The status shows neither the proxy's addresses nor the URL of etcd."""
    cluster = world.cluster
    for line in member.run("ps -ww -C nbdkit,duetproxy -o args=").splitlines():
        words = line.split()
        if "peer=" not in line and "node=" not in line:
            continue
        if cluster.address_of(member.peer) + "," not in line.replace(":", ","):
            yield "on %s, a process has other addresses: %s" % (member, line)
        urls = [urlsplit(one[5:]).hostname for one in words
                if one.startswith("etcd=")]
        wanted = [cluster.witness.address] if cluster.witness else []
        files = [one[-12:-4] for one in words if one.startswith("etcd-ca=")]
        if "peer=" in line and (urls, files) != (wanted, witness_ids(member)):
            yield "on %s, a node has another witness: %s" % (member, line)


def status_problems(world: World, member: Member) -> Iterator[str]:
    cluster = world.cluster
    paths = [(cluster.address_of(member.peer), True, True),
             (member.peer.address(), True, False)]
    for name, status in statuses(world, member).items():
        found = [(one["address"].split(":")[0], one["up"], one["current"])
                 for one in status["peer"]["paths"]]
        if found != paths:
            yield "%s on %s has the paths %s" % (name, member, found)
        arbiter = status["arbiter"]
        if not (arbiter.get("reached") and arbiter["writable"]
                if cluster.witness else arbiter["kind"] == "client"):
            yield "%s on %s has the arbiter %s" % (name, member, arbiter)


def check(world: World) -> None:
    """Call when a command has ended.  Only the status may need time."""
    members = world.cluster.members
    for problem in (*file_problems(world), *cluster_problems(world)):
        raise Broken(problem)
    for member in members:
        for problem in process_problems(world, member):
            raise Broken(problem)
    for member in members:
        wait_for(lambda: next(status_problems(world, member), ""), 1)


def accepts_key(member: Member, status: Status, key: str) -> bool:
    """Tries the KEY of the NBD port.  The handshake needs no export, so a
    backup answers too."""
    uri = urlsplit(status["nbd"][0])
    with open(member.machine.path("/tmp/key"), "w") as file:
        file.write(key)
    output = member.run("""/usr/bin/python3 -c 'import nbd
h = nbd.NBD()
h.set_opt_mode(True)
h.set_tls(nbd.TLS_REQUIRE)
h.set_tls_psk_file("/tmp/key")
h.set_tls_username("%s")
h.connect_tcp("%s", "%s")
print("accepted" if h.get_tls_negotiated() else "plain")
h.opt_abort()' """ % (key.split(":")[0], uri.hostname, uri.port), check=False)
    if "accepted" not in output and "gnutls" not in output:
        raise Broken("no TLS handshake on %s: %s" % (member, output))
    return "accepted" in output


def check_new_keys(world: World, old: Dict[str, str]) -> None:
    """OLD has the previous content of each key file.  A node reads both files
    at its start, so the NBD port shows which keys the node has."""
    for member in world.cluster.members:
        new = {name: read_conf(member, name) for name in KEYS}
        for name in KEYS:
            if len(new[name].split()) != 1 or \
                    new[name].split(":")[1] in old[name]:
                raise Broken("%s on %s has an old key" % (name, member))
        for name, status in statuses(world, member).items():
            if accepts_key(member, status, old["pair.nbd.psk"]):
                raise Broken("%s on %s accepts the old key" % (name, member))
            if not accepts_key(member, status, new["pair.nbd.psk"]):
                raise Broken("%s on %s refuses the new key" % (name, member))
