#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""daily.py: months of daily operation in minutes, compared with a model.

A pair of nodes and a proxy serve a small volume.  Random steps write, trim,
resize, and kill or stop nodes.  They create, delete and roll back to snapshots.
They make, interrupt, resume and restore backups, and run the example script for
nightly backups with a clock that jumps.

The model is the content of the volume and of each snapshot as bytes.  Every
read, every restored file and every rollback must match the model.  A backup
must succeed if its preconditions are met.

The seed determines all steps.  The progress of an interrupted command depends
on timing.  test-daily.sh prepares the environment for this program.
"""

import argparse
import json
import os
import random
import signal
import subprocess
import sys
import time

import nbd

MIB = 1 << 20
LARGEST = 48 * MIB
FIXED_NAMES = ["monday", "tuesday", "2026-12-24T02:30"]


class Failure(Exception):
    """The product did something that the model does not allow."""


class Pair:
    """Both nodes and the proxy, as processes."""

    def __init__(self, options):
        self.options = options
        self.processes = {}
        self.clock_offset = 0

    def path(self, name):
        return os.path.join(self.options.folder, name)

    def environment(self, preload=()):
        """Returns an environment with the clock offset and PRELOAD applied."""
        clock = os.path.join(self.options.build, "tests", "preload-clock.so")
        environment = dict(os.environ)
        environment["CLOCK_OFFSET"] = str(self.clock_offset)
        environment["LD_PRELOAD"] = " ".join([*preload, clock])
        environment["DUET_CONF_DIR"] = self.path("conf")
        environment["PATH"] = self.options.build + ":" + environment["PATH"]
        return environment

    def start(self, name, argv, preload=()):
        ready = self.path(name + ".pid")
        if os.path.exists(ready):
            os.unlink(ready)
        with open(self.path(name + ".log"), "a", encoding="utf-8") as log:
            process = subprocess.Popen(
                [argv[0], "-f", "--exit-with-parent", "-P", ready, *argv[1:]],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=self.environment(preload))
        self.processes[name] = process
        self.wait(20, f"{name} to start", lambda: os.path.exists(ready) and
                  os.path.getsize(ready) > 0 or process.poll() is not None)
        if process.poll() is not None:
            raise Failure(f"{name} exited during startup, see {name}.log")

    def start_node(self, name):
        options = self.options
        own, peer = (options.links if name == "a" else options.links[::-1])
        control = self.path(name + ".ctl")
        if os.path.exists(control):
            os.unlink(control)
        self.start(name, [
            options.nbdkit, "-i", address_of(name), "-p", str(options.port),
            os.path.join(options.build, "nbdkit-duet-plugin.so"),
            "file=" + self.path(name + ".img"), "size=16M",
            f"listen=127.0.0.1:{own}", f"peer=127.0.0.1:{peer}",
            "control=" + control, f"dead={1000 * options.patience}"],
            options.preload)

    def start_proxy(self):
        socket = self.path("proxy.sock")
        if os.path.exists(socket):
            os.unlink(socket)
        self.start("proxy", [
            os.path.join(self.options.build, "duetproxy"), "-U", socket,
            "node=" + self.uri("a"), "node=" + self.uri("b"),
            "state=" + self.path("proxy.state"),
            f"timeout={1000 * self.options.patience}"])

    def end(self, name, signum=signal.SIGTERM):
        process = self.processes.pop(name)
        process.send_signal(signum)
        process.wait(60 * self.options.patience)

    def uri(self, name):
        return f"nbd://{address_of(name)}:{self.options.port}"

    def wait(self, seconds, what, condition):
        deadline = time.monotonic() + seconds * self.options.patience
        while not condition():
            if time.monotonic() > deadline:
                raise Failure(f"waited {seconds} s for {what}: " + ", ".join(
                    f"{name} is {self.status(name).get('state')}, "
                    f"{self.status(name).get('reason')}" for name in "ab"))
            time.sleep(0.03)

    def run(self, *argv, timeout=120):
        """Runs a command with the clock offset.  Returns (status, output)."""
        done = subprocess.run(
            argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, env=self.environment(), check=False,
            timeout=timeout * self.options.patience, text=True,
            errors="replace")
        return done.returncode, done.stdout.strip()

    def ctl(self, name, *argv):
        return self.run("duetctl", "-s", self.path(name + ".ctl"), *argv)

    def status(self, name):
        if name not in self.processes:
            return {}
        status, output = self.ctl(name, "status", "--json")
        return json.loads(output) if status == 0 else {}

    def is_insync(self):
        status = [self.status(name) for name in "ab"]
        return (sorted(str(one.get("state")) for one in status) ==
                ["backup", "primary"] and
                all(len(one["members"]) == 2 and one["peer"]["connected"] and
                    one["resync"] is None for one in status))

    def primary(self):
        for name in "ab":
            if self.status(name).get("serving"):
                return name
        return None


def address_of(name):
    return "127.0.0.1" if name == "a" else "127.0.0.2"


class Daily:
    """The steps, and the model that they are compared with."""

    def __init__(self, pair, seed):
        self.pair = pair
        self.random = random.Random(seed)
        self.volume = bytearray(16 * MIB)
        self.snapshots = {}       # name -> bytes
        self.chain = []           # files of the incremental backup chain
        self.chain_base = None    # base snapshot of the next incremental backup
        self.numbers = 0
        self.h = None
        self.done = {}

    # ----------------------------------------------------------- helpers

    def say(self, *words):
        print(*words, flush=True)

    def expect(self, result, *what):
        status, output = result
        if status != 0:
            raise Failure(f"{' '.join(what)} was refused: {output}")
        return output

    def client(self):
        """Returns a client of the proxy.  After a resize, reconnects until the
        proxy advertises the new size."""
        if self.h is None:
            self.pair.wait(20, f"a volume size of {len(self.volume)} bytes",
                           self.connect)
        return self.h

    def connect(self):
        self.h = nbd.NBD()
        self.h.connect_uri("nbd+unix:///?socket=" +
                           self.pair.path("proxy.sock"))
        if self.h.get_size() == len(self.volume):
            return True
        self.disconnect()
        return False

    def disconnect(self):
        if self.h is not None:
            self.h.shutdown()
            self.h = None

    def ensure_insync(self):
        """Starts any stopped node, and waits until the pair is in sync."""
        for name in "ab":
            if name not in self.pair.processes:
                self.pair.start_node(name)
        if not self.pair.is_insync():
            self.client().pread(1, 0)   # makes one node the primary
            self.pair.wait(60, "the pair to be in sync", self.pair.is_insync)

    def serving(self):
        self.client().pread(1, 0)
        self.pair.wait(20, "a serving node", self.pair.primary)
        return self.pair.primary()

    def range(self, most=MIB):
        length = int(2 ** self.random.uniform(0, most.bit_length() - 1))
        offset = self.random.randrange(len(self.volume) - length + 1)
        return offset, length

    def new_name(self, start):
        self.numbers += 1
        return f"{start}-{self.numbers}"

    def compare(self, what, got, wanted):
        if got == wanted:
            return
        for i in range(0, max(len(got), len(wanted)), 4096):
            if got[i:i + 4096] != wanted[i:i + 4096]:
                raise Failure(f"wrong data: {what} ({len(got)} bytes, wanted "
                              f"{len(wanted)}) differs first in the block at "
                              f"{i}")

    def compare_file(self, what, file, wanted):
        raw = self.pair.path("restored.raw")
        self.expect(self.pair.run("qemu-img", "convert", "-f", "qcow2", "-O",
                                  "raw", file, raw), "restoring", file)
        # qcow2 counts in sectors.
        with open(raw, "rb") as restored:
            self.compare(what, restored.read(),
                         bytes(wanted) + bytes(-len(wanted) % 512))
        os.unlink(raw)

    # ------------------------------------------------------------- steps

    def write(self):
        for _ in range(self.random.randrange(1, 12)):
            offset, length = self.range()
            data = self.random.randbytes(length)
            self.client().pwrite(data, offset)
            self.volume[offset:offset + length] = data

    def trim(self):
        offset, length = self.range(4 * MIB)
        zero = self.random.choice([self.client().trim, self.client().zero])
        zero(length, offset)
        self.volume[offset:offset + length] = bytes(length)

    def trim_many(self):
        """Trims many blocks, like fstrim on a file system with small files."""
        step = self.random.choice([8192, 12288, 65536])
        start = self.random.randrange(0, len(self.volume) - 4 * MIB, 4096)
        for offset in range(start, start + 4 * MIB, step):
            self.client().trim(4096, offset)
            self.volume[offset:offset + 4096] = bytes(4096)

    def kill(self):
        name = self.random.choice("ab")
        if len(self.pair.processes) == 3:
            self.pair.end(name, self.random.choice(
                [signal.SIGKILL, signal.SIGTERM]))
            self.write()

    def kill_both(self):
        self.ensure_insync()
        for name in "ab":
            self.pair.end(name, signal.SIGKILL)
        self.ensure_insync()

    def revive(self):
        self.ensure_insync()

    def switch(self):
        self.ensure_insync()
        self.expect(self.pair.ctl("a", "switchover"), "switchover")

    def resize(self):
        size = len(self.volume) + self.random.randrange(1, 6 * MIB)
        if size > LARGEST:
            return
        self.ensure_insync()
        self.expect(self.pair.ctl(self.serving(), "resize", str(size)),
                    "resize")
        self.volume.extend(bytes(size - len(self.volume)))
        self.disconnect()

    def clock(self):
        self.pair.clock_offset = self.random.choice(
            [0, 0, 86400, -86400, 3650 * 86400, -3650 * 86400])

    def make_snapshot(self, name):
        self.expect(self.pair.ctl(self.serving(), "snapshot", "create", name),
                    "creating", name)
        self.snapshots[name] = bytes(self.volume)

    def snapshot(self):
        """Creates a snapshot with a reused name.  An older snapshot of that
        name is deleted first, even while a node is down."""
        name = self.random.choice(FIXED_NAMES)
        if name in self.snapshots:
            self.delete_snapshot(name)
        self.make_snapshot(name)

    def delete_snapshot(self, name):
        """If only the stopped node has the snapshot, starts that node first."""
        result = self.pair.ctl(self.serving(), "snapshot", "delete", name)
        if "no such snapshot" in result[1] and len(self.pair.processes) < 3:
            self.ensure_insync()
            result = self.pair.ctl(self.serving(), "snapshot", "delete", name)
        self.expect(result, "deleting", name)
        del self.snapshots[name]

    def read_snapshot(self):
        if not self.snapshots:
            return
        name = self.random.choice(sorted(self.snapshots))
        found = 0
        for node in "ab":
            if node not in self.pair.processes:
                continue
            h = nbd.NBD()
            h.set_export_name("snapshot/" + name)
            h.set_uri_allow_local_file(True)
            try:
                h.connect_tcp(address_of(node), str(self.pair.options.port))
            except nbd.Error:
                continue
            got = b"".join(bytes(h.pread(min(MIB, h.get_size() - i), i))
                           for i in range(0, h.get_size(), MIB))
            h.shutdown()
            self.compare(f"snapshot {name} at {node}", got,
                         self.snapshots[name])
            found += 1
        if len(self.pair.processes) == 3 and not found:
            raise Failure(f"no node has the snapshot {name}")

    def backup_argv(self, name, file, since=None):
        argv = ["duetctl", "backup", "--from=" + self.pair.uri("a"),
                "--from=" + self.pair.uri("b"), name, file]
        return argv + (["--since=" + since] if since else [])

    def backup_interrupted(self, argv):
        """Kills a backup at a random moment, then changes the volume."""
        process = subprocess.Popen(
            argv + ["--rate=24M"], stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env=self.pair.environment())
        try:
            process.wait(self.random.uniform(0.05, 1.5))
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        self.write()
        self.trim()

    def backup(self, folder, name, since=None):
        file = self.pair.path(os.path.join(folder, name + ".qcow2"))
        argv = self.backup_argv(name, file, since)
        if self.random.random() < 0.5:
            self.backup_interrupted(argv)
        if not os.path.exists(file):
            self.expect(self.pair.run(*argv), *argv)
        self.compare_file(f"backup of {name}", file, self.snapshots[name])
        return file

    def backup_full(self):
        self.ensure_insync()
        if self.snapshots:
            os.unlink(self.backup(
                "full", self.random.choice(sorted(self.snapshots))))

    def backup_increment(self):
        """Adds an incremental backup.  Starts a new chain after 7 backups."""
        self.ensure_insync()
        name = self.new_name("link")
        self.make_snapshot(name)
        self.ensure_insync()
        if len(self.chain) > 6:
            for old in self.chain:
                os.unlink(old)
            self.chain = []
        base = self.chain_base if self.chain else None
        self.chain.append(self.backup("chain", name, base))
        if self.chain_base:
            self.delete_snapshot(self.chain_base)
        self.chain_base = name

    def nightly(self):
        """Runs the example backup script.  Sometimes a first run is killed, as
        by a power failure."""
        self.ensure_insync()
        self.pair.clock_offset += 86400
        folder = self.pair.path("nightly")
        before = files_of(folder)
        argv = ["docs/examples/duet-backup", "disk", folder]
        if self.random.random() < 0.3:
            process = subprocess.Popen(
                argv, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL, env=self.pair.environment(),
                start_new_session=True)
            time.sleep(self.random.uniform(0.05, 1))
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            before = files_of(folder)
        self.expect(self.pair.run(*argv), "the nightly backup")
        after = files_of(folder)
        new = sorted(set(after) - set(before), key=after.get)
        if len(new) != 1:
            raise Failure(f"expected one new nightly backup, found {new}")
        if before and len(after) < min(len(before), 3):
            raise Failure("too many nightly backups were deleted: before "
                          f"{sorted(before)}, after {sorted(after)}")
        self.compare_file("the nightly backup", new[0], self.volume)

    def rollback(self):
        """Disconnects all clients, and rolls back to one of FIXED_NAMES."""
        names = [name for name in FIXED_NAMES if name in self.snapshots]
        if not names:
            return
        name = self.random.choice(names)
        self.ensure_insync()
        node = self.serving()
        self.disconnect()
        self.pair.end("proxy")
        self.pair.wait(20, "the proxy's sessions to end", lambda:
                       self.pair.status(node).get("connections") == 0)
        result = self.expect(self.pair.ctl(
            node, "snapshot", "rollback", name, "--from=" + self.pair.uri("a"),
            "--from=" + self.pair.uri("b")), "rollback to", name)
        old = self.snapshots[name]
        safety = result.rsplit(" ", 1)[-1]
        self.expect(self.pair.ctl(node, "snapshot", "delete", safety),
                    "deleting", safety)
        self.volume[:] = old + bytes(len(self.volume) - len(old))
        self.pair.start_proxy()

    def verify(self):
        """Compares the volume with the model.  If the pair is in sync, also
        compares both data files."""
        got = b"".join(bytes(self.client().pread(
            min(MIB, len(self.volume) - i), i))
            for i in range(0, len(self.volume), MIB))
        self.compare("the volume", got, bytes(self.volume))
        if len(self.pair.processes) == 3 and self.pair.is_insync():
            for name in "ab":
                with open(self.pair.path(name + ".img"), "rb") as image:
                    self.compare(f"the copy of {name}", image.read(),
                                 bytes(self.volume))

    # --------------------------------------------------------------- run

    STEPS = {
        write: 8, trim: 4, trim_many: 2, kill: 4, kill_both: 1, revive: 3,
        switch: 1, resize: 1, clock: 1, snapshot: 4, read_snapshot: 3,
        backup_full: 2, backup_increment: 4, nightly: 3, rollback: 2, verify: 3,
    }

    def run(self, seconds, steps):
        deadline = time.monotonic() + seconds if seconds else None
        self.write()
        while (time.monotonic() < deadline if deadline else steps > 0):
            steps -= 1
            step = self.random.choices(list(self.STEPS),
                                       list(self.STEPS.values()))[0]
            self.say(f"{time.strftime('%H:%M:%S')} {step.__name__}")
            step(self)
            self.done[step.__name__] = self.done.get(step.__name__, 0) + 1
        self.ensure_insync()
        self.verify()
        self.disconnect()


def files_of(folder):
    """Returns {path: mtime} of the finished backups below FOLDER."""
    return {os.path.join(where, name): os.stat(os.path.join(where,
                                                            name)).st_mtime_ns
            for where, _, names in os.walk(folder) for name in names
            if name.endswith(".qcow2")}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--folder", required=True)
    parser.add_argument("--build", required=True)
    parser.add_argument("--nbdkit", required=True)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--links", type=int, nargs=2, required=True)
    parser.add_argument("--preload", nargs="*", default=[])
    parser.add_argument("--patience", type=int, default=1)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--steps", type=int, default=40)
    parser.add_argument("--seconds", type=int, default=0)
    options = parser.parse_args()

    pair = Pair(options)
    for name in ("conf", "full", "chain", "nightly"):
        os.mkdir(pair.path(name))
    with open(pair.path("conf/disk.conf"), "w", encoding="utf-8") as conf:
        conf.write("node=alpha 127.0.0.1\nnode=beta 127.0.0.2\n"
                   f"nbd-port={options.port}\n"
                   f"control={pair.path('a.ctl')}\n")
    for name in "ab":
        pair.start_node(name)
    pair.start_proxy()
    daily = Daily(pair, options.seed)
    print(f"seed {options.seed}", flush=True)
    try:
        daily.run(options.seconds, options.steps)
    except (Failure, nbd.Error, subprocess.TimeoutExpired) as failure:
        sys.exit(f"fail: {failure}")
    print(", ".join(f"{count} {name}" for name, count in
                    sorted(daily.done.items())))


if __name__ == "__main__":
    main()
