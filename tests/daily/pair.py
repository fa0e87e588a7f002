# SPDX-License-Identifier: BSD-3-Clause
"""Both nodes and the proxy as processes, and the commands that reach them."""

import argparse
import contextlib
import json
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from disk import Disk

NODES = ('a', 'b')
ADDRESS = {'a': '127.0.0.1', 'b': '127.0.0.2'}


class Failure(Exception):
    """The product did something that the model does not allow."""


class Result(NamedTuple):
    command: str
    status: int
    output: str

    def expect(self) -> str:
        """Returns the output of a command that must have succeeded."""
        if self.status != 0:
            raise Failure(f'{self.command} was refused: {self.output}')
        return self.output

    def finds_no_snapshot(self) -> bool:
        return 'no such snapshot' in self.output or 'no snapshot' in self.output


def peer_of(node: str) -> str:
    return 'b' if node == 'a' else 'a'


class Pair:
    def __init__(self, options: argparse.Namespace, parameters: Sequence[str],
                 in_memory: bool) -> None:
        self.options = options
        self.parameters = parameters
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.disks = {node: Disk(self.path(node), in_memory) for node in NODES}
        self.clock_offset = 0

    def path(self, name: str) -> str:
        return os.path.join(self.options.folder, name)

    def uri(self, node: str) -> str:
        return f'nbd://{ADDRESS[node]}:{self.options.port}'

    def proxy_uri(self) -> str:
        return 'nbd+unix:///?socket=' + self.path('proxy.sock')

    def sources(self, nodes: Sequence[str] = NODES) -> list[str]:
        return ['--from=' + self.uri(node) for node in nodes]

    def running(self) -> list[str]:
        return [node for node in NODES if node in self.processes]

    def _built(self, name: str) -> str:
        return os.path.join(self.options.build, name)

    def _proxied_uri(self, node: str) -> str:
        local = f'?local={self.path(node)}.local' if self.options.local else ''
        return self.uri(node) + local

    def _environment(self, preload: Sequence[str] = ()) -> dict[str, str]:
        return dict(
            os.environ, CLOCK_OFFSET=str(self.clock_offset),
            LD_PRELOAD=' '.join(
                [*preload, self._built('tests/preload-clock.so')]),
            DUET_CONF_DIR=self.path('conf'),
            PATH=self.options.build + ':' + os.environ['PATH'])

    # ------------------------------------------------------------- processes

    def _start(self, name: str, argv: list[str], env: dict[str, str]) -> None:
        ready = self.path(name + '.pid')
        for suffix in ('.pid', '.ctl', '.sock'):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self.path(name + suffix))
        with open(self.path(name + '.log'), 'a', encoding='utf-8') as log:
            self.processes[name] = subprocess.Popen(
                [argv[0], '-f', '--exit-with-parent', '-P', ready, *argv[1:]],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env)
        self.wait(30, f'{name} to start', lambda: os.path.exists(ready) and
                  os.path.getsize(ready) > 0)

    def start_node(self, node: str) -> None:
        options, disk = self.options, self.disks[node]
        own, peer = options.links if node == 'a' else options.links[::-1]
        env = self._environment(
            [*options.preload, self._built('tests/preload-slow-sync.so')])
        self._start(node, [
            options.nbdkit, '-i', ADDRESS[node], '-p', str(options.port),
            self._built('nbdkit-duet-plugin.so'), 'file=' + disk.image,
            f'listen=127.0.0.1:{own}', f'peer=127.0.0.1:{peer}',
            'control=' + self.path(node + '.ctl'),
            'local-socket=' + self.path(node + '.local'), *options.settings,
            f'dead={1000 * options.patience}', *self.parameters],
            dict(env, SLOW_SYNC_FILE=disk.delay_file))

    def start_proxy(self) -> None:
        self._start('proxy', [
            self._built('duetproxy'), '-U', self.path('proxy.sock'),
            *('node=' + self._proxied_uri(node) for node in NODES),
            'state=' + self.path('proxy.state'),
            f'timeout={1000 * self.options.patience}'], self._environment())

    def end(self, name: str, signum: int = signal.SIGTERM) -> None:
        self.check_alive()
        process = self.processes.pop(name)
        process.send_signal(signum)
        status = process.wait(60 * self.options.patience)
        if signum == signal.SIGTERM and status != 0:
            raise Failure(f'{name} stopped with status {status}')

    def check_alive(self) -> None:
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise Failure(f'{name} exited with status {process.returncode}'
                              f', see {name}.log')

    def deadline(self, seconds: int) -> float:
        """Slow disks get more time."""
        if any(disk.delay_ms for disk in self.disks.values()):
            seconds *= 5
        return time.monotonic() + seconds * int(self.options.patience)

    def wait(self, seconds: int, what: str,
             condition: Callable[[], object]) -> None:
        deadline = self.deadline(seconds)
        while not condition():
            self.check_alive()
            if time.monotonic() > deadline:
                raise Failure(f'waited too long for {what}')
            time.sleep(0.02)

    # -------------------------------------------------------------- commands

    def spawn(self, *argv: str) -> 'subprocess.Popen[bytes]':
        """Starts a command in a process group of its own."""
        return subprocess.Popen(
            argv, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, env=self._environment(),
            start_new_session=True)

    def run(self, *argv: str) -> Result:
        done = subprocess.run(
            argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, env=self._environment(), check=False,
            timeout=180 * self.options.patience, text=True, errors='replace')
        return Result(' '.join(argv), done.returncode, done.stdout.strip())

    def ctl_argv(self, node: str, *argv: str) -> list[str]:
        return ['duetctl', '-s', self.path(node + '.ctl'), *argv]

    def ctl(self, node: str, *argv: str) -> Result:
        return self.run(*self.ctl_argv(node, *argv))

    # ---------------------------------------------------------------- status

    def _query(self, node: str, command: str) -> Any:
        """Uses the control socket, because polling with duetctl is costly."""
        try:
            with socket.socket(socket.AF_UNIX) as control:
                control.settimeout(10 * self.options.patience)
                control.connect(self.path(node + '.ctl'))
                control.sendall(b'{"command": "%s"}\n' % command.encode())
                with control.makefile() as answer:
                    return json.loads(answer.readline())
        except (OSError, ValueError) as error:
            self.check_alive()
            raise Failure(f'{node} does not answer "{command}": {error}')

    def status(self, node: str) -> Any:
        return self._query(node, 'status')

    def listed(self, node: str) -> list[Any]:
        """Returns the snapshots that NODE lists, also those of its peer."""
        return list(self._query(node, 'snapshots')['snapshots'])

    def stored(self, node: str) -> list[Any]:
        return [entry for entry in self.listed(node) if entry['here']]

    def is_in_sync(self) -> bool:
        both = [self.status(node) for node in self.running()]
        return (sorted(one['state'] for one in both) == ['backup', 'primary']
                and all(len(one['members']) == 2 and one['peer']['connected']
                        and one['resync'] is None for one in both))

    def primary(self) -> str | None:
        return next((node for node in self.running()
                     if self.status(node)['serving']), None)

    def describe(self) -> str:
        """Returns the state and the snapshots of both nodes."""
        lines = []
        for node in self.running():
            with contextlib.suppress(Failure):
                status = self.status(node)
                lines += [f'{node} is {status["state"]}: {status["reason"]}',
                          str(status['snapshots']), *status['warnings'],
                          self.ctl(node, 'snapshot', 'list').output]
        return '\n'.join(lines)
