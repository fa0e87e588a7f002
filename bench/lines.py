# SPDX-License-Identifier: BSD-3-Clause
"""Measures a pair over a link with latency, and plain TCP over the same link.

    namespace of a -- vde_switch -- wirefilter -- namespace of b

The client runs in the namespace of node a.  All measured data flows from a to
b, with the machine's default congestion control.  wirefilter is one process
that copies each packet.  That limits the throughput of duet and of plain TCP
alike.
"""

import contextlib
import os
import shutil
import socket
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

from servers import Failure, libc

KIB, MIB = 1 << 10, 1 << 20
CLONE_NEWNET, CLONE_NEWUTS = 0x40000000, 0x04000000
ADDRESS = {'a': '10.9.0.1', 'b': '10.9.0.2'}
PINGS = 20
# wirefilter's delay for each direction, and the name of the link in the
# results.  "45+25" is 45 ms plus or minus 25 ms.  The jitter must be less than
# the delay, or wirefilter reorders packets.
LINES = {'0': 'no delay', '5': '5 ms', '20': '20 ms',
         '45+25': '20 ms, jitter of 50 ms'}


class Namespaces:
    """Two network namespaces.  A subclass adds the link between them."""

    def __init__(self, bench: Any):
        self.tools, self.wait_for = bench.tools, bench.wait_for
        self.servers: list[Any] = []
        self.home = os.open('/proc/self/ns/net', os.O_RDONLY)
        self.spaces = {node: self.namespace(node) for node in 'ab'}

    def start(self, *server: Any) -> int:
        """Starts a server, and returns its process id."""
        self.servers.append(self.tools.filter(*server))
        pid: int = self.tools.newest_pid()
        return pid

    def namespace(self, node: str) -> int:
        """Creates a network namespace, and returns its file descriptor."""
        here = os.readlink('/proc/self/ns/net')
        pid = self.start(f'net-{node}', ['unshare', '-n', 'cat'], lambda: True)
        path = f'/proc/{pid}/ns/net'
        self.wait_for('a network namespace', lambda: os.readlink(path) != here)
        return os.open(path, os.O_RDONLY)

    @contextlib.contextmanager
    def inside(self, node: str) -> Iterator[None]:
        """Sockets and processes created in this block use NODE's network."""
        enter(self.spaces[node])
        try:
            yield
        finally:
            enter(self.home)

    @contextlib.contextmanager
    def host(self, node: str) -> Iterator[None]:
        """Processes started in this block have NODE's network and host name."""
        home = os.open('/proc/thread-self/ns/uts', os.O_RDONLY)
        try:
            if libc.unshare(CLONE_NEWUTS) != 0:
                raise Failure('cannot create a namespace for a host name')
            socket.sethostname(f'host-{node}')
            with self.inside(node):
                yield
        finally:
            libc.setns(home, CLONE_NEWUTS)
            os.close(home)

    def close(self) -> None:
        for server in self.servers:
            server.kill()
        for space in (self.home, *self.spaces.values()):
            os.close(space)

    def plug(self, node: str, device: str) -> None:
        with self.inside(node):
            self.wait_for(f'{device} is there', lambda: has_device(device))
            for command in (f'addr add {ADDRESS[node]}/24 dev {device}',
                            f'link set {device} up', 'link set lo up'):
                subprocess.run(['ip', *command.split()], check=True)

    def connect(self) -> tuple[socket.socket, socket.socket]:
        """Opens a TCP connection, and returns its sockets at a and at b."""
        with self.inside('b'):
            listener = socket.create_server((ADDRESS['b'], 0))
        with listener, self.inside('a'):
            near = socket.create_connection(listener.getsockname())
            far, _ = listener.accept()
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        far.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return near, far

    def round_trip_ms(self) -> float:
        """Returns the median round trip time of one byte."""
        near, far = self.connect()
        took = []
        with near, far:
            for _ in range(PINGS):
                begun = time.monotonic()
                near.sendall(b'x')
                far.recv(1)
                far.sendall(b'x')
                near.recv(1)
                took.append((time.monotonic() - begun) * 1e3)
        return statistics.median(took)

    def stream(self, size: int) -> float:
        """Sends SIZE bytes over a new connection.  Returns bytes per second."""
        near, far = self.connect()

        def drain() -> None:
            room = bytearray(MIB)
            while far.recv_into(room):
                pass
            far.shutdown(socket.SHUT_WR)

        with near, far:
            drainer = threading.Thread(target=drain, daemon=True)
            drainer.start()
            piece = os.urandom(MIB)
            begun = time.monotonic()
            for _ in range(size // MIB):
                near.sendall(piece)
            near.shutdown(socket.SHUT_WR)
            near.recv(1)
            seconds = time.monotonic() - begun
            drainer.join()
        return size / seconds


class Line(Namespaces):
    """Two network namespaces, and a link with a delay."""

    def __init__(self, bench: Any):
        super().__init__(bench)
        self.switch, self.control = map(
            self.tools.path, ('switch', 'line'))
        with self.inside('a'):
            self.start('switch', [
                'vde_switch', '--hub', '--tap', 'near', '--sock',
                self.switch], lambda: os.path.exists(f'{self.switch}/ctl'))
        with self.inside('b'):
            self.start('wirefilter', [
                'wirefilter', '-v', f'{self.switch}:tap://far', '-M',
                self.control], lambda: os.path.exists(self.control))
        self.plug('a', 'near')
        self.plug('b', 'far')

    def close(self) -> None:
        super().close()
        shutil.rmtree(self.switch)

    def set_delay(self, delay: str) -> None:
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(self.control)
            s.sendall(f'delay {delay}\n'.encode())
            while b'1000 ' not in s.recv(4096):  # the reply for success
                pass


def enter(space: int) -> None:
    """Moves this thread to a network namespace.  New children inherit it."""
    if libc.setns(space, CLONE_NEWNET) != 0:
        raise OSError('cannot enter a network namespace')


def has_device(name: str) -> bool:
    return name in (device for _, device in socket.if_nameindex())


def back_in_sync(line: Namespaces, pair: Any) -> float:
    """Starts b.  Returns the seconds from b being ready to both being in sync.
    """
    with line.inside('b'):
        pair.start_node('b')
    begun = time.monotonic()
    pair.wait_insync()
    return time.monotonic() - begun


def start_pair(bench: Any, line: Line, tools: Any) -> Any:
    """Starts a node of the build TOOLS at each end, and fills the volume."""
    pair = tools.pair('lines', bench.scale.line_bytes,
                      ['takeover=any', 'insecure=yes'], unix=True)
    pair.address = ADDRESS
    with line.inside('a'):
        pair.start_node('a')
    back_in_sync(line, pair)
    bench.fill(pair.uri('a'), pair.size)
    return pair


def miss(bench: Any, pair: Any) -> None:
    """Kills b and overwrites the volume, so that b needs a full resync."""
    pair.kill_node('b')
    bench.fill(pair.uri('a'), pair.size)


def loaded(bench: Any, line: Line, pair: Any) -> dict[str, float]:
    """Measures a client at depth 32: in sync, without b, and in a resync."""
    options = {'rw': 'write', 'depth': 32, 'area': pair.size // 4}
    seconds = bench.scale.slice_s
    idle = bench.meter.load(pair.uri('a'), seconds=seconds, **options)
    miss(bench, pair)
    alone = bench.meter.load(pair.uri('a'), seconds=seconds, **options)
    load = bench.meter.begin_load(
        pair.uri('a'), bench.tools.path('lines.requests'), seconds=3600,
        **options)
    begun = time.monotonic()
    took = back_in_sync(line, pair)
    ended = time.monotonic()
    _, requests = load.end()
    during = [ms for at, ms, _ in requests
              if at <= ended and at + ms / 1e3 >= begun]
    return {'loaded_bytes_per_second': pair.size / took,
            'idle_p99_ms': idle['p99'] / 1e3,
            'alone_p99_ms': alone['p99'] / 1e3,
            'p99_ms': statistics.quantiles(during, n=100)[98]}


def measure(bench: Any, line: Line, pair: Any) -> dict[str, Any]:
    uri, size = pair.uri('a'), pair.size
    write = bench.meter.load(uri, rw='write', seconds=bench.scale.slice_s)
    rates: dict[str, list[float]] = {
        name: [] for name in ('tcp', 'sequential', 'resync', 'fill')}
    for _ in range(bench.scale.line_rounds):
        rates['tcp'].append(line.stream(size))
        rates['sequential'].append(bench.meter.load(
            uri, rw='write', order='sequential', size=128 * KIB, depth=8,
            count=size // (512 * KIB))['bytes_per_second'])
        miss(bench, pair)
        rates['resync'].append(size / back_in_sync(line, pair))
        pair.kill_node('b')
        pair.remove_files('b')
        bench.meter.load(uri, rw='write', count=1)  # a goes on alone
        rates['fill'].append(size / back_in_sync(line, pair))
    return {'round_trip_ms': line.round_trip_ms(),
            'write_p50_ms': write['p50'] / 1e3,
            'bytes_per_second': rates, **loaded(bench, line, pair)}


def namespaces_missing(*programs: str) -> str | None:
    """Returns why namespaces or PROGRAMS cannot be used here, or None."""
    for program in (*programs, 'unshare', 'ip'):
        if not shutil.which(program):
            return f'{program} is missing'
    if os.geteuid() != 0:
        return 'needs root'
    if subprocess.run(['unshare', '-n', 'true'], stderr=subprocess.DEVNULL,
                      check=False).returncode != 0:
        return 'no network namespaces here'
    return None


def missing() -> str | None:
    """Returns why the link cannot be set up here, or None if it can."""
    if not os.path.exists('/dev/net/tun'):
        return 'no /dev/net/tun here'
    return namespaces_missing('vde_switch', 'wirefilter')


def run(bench: Any) -> dict[str, Any]:
    """Returns {'lines': {name: figures}}, or {'skipped': reason}."""
    why = missing()
    if why:
        bench.say(f'lines: skipped: {why}')
        return {'skipped': why}
    line = Line(bench)
    pair = start_pair(bench, line, bench.tools)
    results = {}
    for delay in bench.scale.line_delays:
        bench.say(f'lines: {LINES[delay]}')
        line.set_delay(delay)
        results[LINES[delay]] = measure(bench, line, pair)
    pair.stop()
    line.close()
    bench.stop_all()
    return {'lines': results}
