#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The page of a cluster in a real browser, on a host without a node.  Its first
# screen has the verdict, the hosts with their room, etcd, and the moves.  The
# charts and the history follow.  The reports come from this script.
# Pictures are left in $BUILD/page.
. "$(dirname "$0")/../lib/functions.sh"
require_root
require_command unshare ip
[ -z "$SAN" ] || skip 'the script starts duet-status without the sanitizer'
browser=$(command -v chromium || command -v chromium-browser ||
          command -v google-chrome) ||
  skip 'no chromium here: make deps-page'

mkdir -p "$dir/conf" "$BUILD/page"
cat > "$dir/page.py" << 'END'
import json
import os
import socket
import subprocess
import sys
import time
import urllib.request

sys.path.insert(0, 'tests/tools')
from browser import Browser

program, build = sys.argv[1:]
GIB = 1 << 30
NAMES = ['alpha', 'beta', 'gamma', 'delta']
world = {}
PARTS = ['absences', 'notices', 'etcd', 'cluster', 'monitor', 'pair', 'history']
URL = 'http://127.0.0.1:17099/'
# The text of an element, if all of it is on the first screen.
SEEN = '''(e => e.getBoundingClientRect ().bottom <= innerHeight
  ? e.innerText : '') (document.getElementById (%r))'''


def save(path, text):
    with open(path + '.new', 'w') as file:
        file.write(text)
    os.rename(path + '.new', path)


def store(part, value):
    world[part] = {'clock_ms': int(time.monotonic() * 1000), 'value': value}
    if value is None:
        del world[part]
    lines = [f'"{one}":{json.dumps(world[one])}' for one in PARTS
             if one in world]
    save('/run/duet-world.json', '{\n' + ',\n'.join(lines) + '\n}\n')


def report(problems=(), jobs=(), down='', gamma=None, part='cluster', **more):
    volume = {'healthy': True, 'problem': None, 'problems': [],
              'served_by': 'alpha', 'size_bytes': 64 * GIB,
              'used_bytes': 20 * GIB}
    load = {'read_bytes_per_second': 30 << 20,
            'write_bytes_per_second': 7 << 20}
    busy = {'version': '0.8.0', 'load': {**load, 'volumes': {'vm1': load}}}
    store(part, {
        **more, 'problems': problems, 'jobs': jobs,
        'volumes': {'vm%d' % n: volume for n in range(3)},
        'hosts': [{'host': name, 'state': 'up', 'copies': 3 * (n < 2),
                   'pools': {'default': {'mounted': True,
                                         'total_bytes': 900 * GIB,
                                         'free_bytes': (n + 1) * 200 * GIB}},
                   **(busy if name == 'alpha' else {}),
                   **(gamma if gamma and name == 'gamma' else {})}
                  for n, name in enumerate(NAMES)]})
    store('etcd', {
        'writable': True,
        'members': [{'host': name,
                     'state': 'unreachable' if name == down else 'up'}
                    for name in NAMES[:3]]})


def shows(element, *texts):
    for text in texts:
        page.wait(SEEN % element + '.includes (%r)' % text)


def has(element, text):
    page.wait('document.getElementById (%r).innerText.includes (%r)'
              % (element, text))


def metrics():
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return opener.open(URL + 'metrics').read().decode().split('\n')


conf = os.environ['DUET_CONF_DIR']
save(conf + '/pair.conf', ''.join(
    'node=%s 192.0.2.%d\n' % (name, n) for n, name in enumerate(NAMES, 1))
    + 'insecure=yes\nhttp=127.0.0.1:17100\narbiter=etcd\n'
    + 'etcd=http://192.0.2.1:2390\netcd-prefix=/duet/cluster-1/\n')
for n in range(1, 5):
    subprocess.check_call(['ip', 'addr', 'add', '192.0.2.%d' % n, 'dev', 'lo'])
nodes = [socket.create_server(('', 10809 + n)) for n in range(3)]
for n in range(3):
    save('%s/vm%d.conf' % (conf, n), 'link-port=%d\nnbd-port=%d\n'
         'placement=alpha,beta/%016x.1\n' % (7100 + n, 10809 + n, n + 1))
report()
server = subprocess.Popen([build + '/duet-status'])
with Browser(program) as page:
    while socket.socket().connect_ex(('127.0.0.1', 17099)):
        assert server.poll() is None
        time.sleep(0.1)
    page.size(1280, 720)
    page.open(URL)
    shows('verdict', 'Nothing needs attention', '4 of 4 hosts')
    shows('hosts', *NAMES, '200 GiB free of 900 GiB')
    shows('pools', 'pool default: space for')
    shows('etcd', '3 of 3 members')
    page.picture(build + '/page/cluster.png')
    assert 'duet_cluster_problems 0' in metrics()

    # The report of beta is still there.
    subprocess.check_call(['ip', 'addr', 'del', '192.0.2.2/32', 'dev', 'lo'])
    report([], [{'volume': 'vm1', 'kind': 'rebuild', 'from': 'alpha',
                 'to': 'gamma', 'done_bytes': 5 * GIB,
                 'total_bytes': 20 * GIB}], 'beta')
    shows('verdict', 'The cluster needs attention', '3 of 4 hosts',
          'beta: this host does not answer', 'Affects vm0, vm1, vm2.')
    page.wait('document.querySelectorAll ("#problems .warn").length === 1'
              ' && document.title.startsWith ("1 problem ")'
              ' && document.querySelectorAll ("#volumes .warn").length === 3')
    shows('members', 'beta: unreachable')
    shows('jobs', 'vm1: rebuild from alpha to gamma', '5 GiB of 20 GiB')
    page.picture(build + '/page/cluster-failure.png')
    assert {'duet_cluster_host_up{host="beta"} 0',
            'duet_cluster_etcd_member_up{host="beta"} 0',
            'duet_cluster_pool_free_bytes{host="delta",pool="default"} %d'
            % (800 * GIB),
            'duet_cluster_job_done_bytes{name="vm1",kind="rebuild"} %d'
            % (5 * GIB)} <= set(metrics()), metrics()
    report([{'kind': 'diverged', 'subject': 'vm1', 'text': 'both written'}])
    shows('verdict', 'Guests or data are affected', 'critical vm1: both')
    report(gamma={'maintenance': {'host': 'gamma', 'until': 1800000000}})
    shows('verdict', 'note gamma is in maintenance')
    shows('hosts', 'in maintenance until 15 Jan 2027')
    report(gamma={'maintenance': {'host': 'gamma', 'until': 1800000000},
                  'state': 'away'}, down='gamma')
    for where, text in (('#hosts .tag.idle', 'away, maintenance'),
                        ('#hosts .tag.bad', 'away'),  # beta
                        ('#members .idle', 'gamma: unreachable')):
        page.wait('document.querySelector (%r)?.innerText === %r'
                  % (where, text))
    page.picture(build + '/page/cluster-maintenance.png')
    report()
    store('notices', {'a': {'kind': 'restart', 'volume': 'vm0', 'host': 'beta',
                            'until_ms': 1 << 60}})
    has('jobs', 'vm0: restart on beta')
    store('notices', None)
    report(hints=['delta is nearly empty'])
    has('jobs', 'Hint: delta is nearly empty')
    report(queue={
        'state': 'paused', 'text': 'paused, 1 of 2 moves are done',
        'done_bytes': GIB, 'total_bytes': 3 * GIB,
        'moves': [{'volume': 'vm2', 'from': 'alpha', 'to': 'delta',
                   'total_bytes': 2 * GIB, 'running': False,
                   'waits': 'the queue is paused'}]})
    has('jobs', 'paused, 1 of 2 moves are done')
    has('jobs', 'vm2: 2 GiB from alpha to delta')
    report([{'kind': 'not finished', 'subject': 'vm2', 'text': '<b>as text'}])
    shows('verdict', 'vm2: <b>as text')
    has('charts', 'read 30 MiB/s, written 7 MiB/s')
    has('volumes', '30 MiB/s')
    page.wait('document.querySelector ("#charts path.read")'
              '.getAttribute ("d").includes ("L")')
    store('history', [
        {'time_us': 1800000000000000, 'host': 'alpha', 'kind': 'takeover',
         'volume': 'vm1', 'text': '<img src=x onerror=alert(1)>'}])
    has('history', 'vm1 on alpha: <img src=x')

    # On a phone, only the list of 150 volumes scrolls sideways.
    for n in range(3, 150):
        save('%s/vm%d.conf' % (conf, n), 'link-port=%d\nnbd-port=%d\n'
             'placement=alpha,beta/%016x.1\n' % (7100 + n, 10809 + n, n + 1))
    page.size(375, 667)
    has('volumes', 'vm149')
    page.wait('document.documentElement.scrollWidth <= innerWidth'
              ' && document.documentElement.scrollHeight < 6 * innerHeight')
    page.picture(build + '/page/cluster-phone.png')
    for n in range(3, 150):
        os.remove('%s/vm%d.conf' % (conf, n))
    page.size(1280, 720)
    assert not page.problems, page.problems

    # Without reports, the page must not say that all is well.
    subprocess.check_call(['ip', 'addr', 'add', '192.0.2.2', 'dev', 'lo'])
    store('cluster', None)
    shows('verdict', "does not follow the cluster's record")

    # A pair has no etcd and no moves.  Its page waits for the first check.
    for n in range(3):
        os.remove('%s/vm%d.conf' % (conf, n))
    save(conf + '/pair.conf', 'node=alpha 192.0.2.1\nnode=delta 192.0.2.4\n'
         'insecure=yes\nhost-http=127.0.0.1:17099\n')
    shows('verdict', 'A part of the pair cannot be checked')
    report(part='pair')
    shows('verdict', 'Nothing needs attention', '2 of 2 hosts')
    page.wait('document.getElementById ("etcd").offsetParent === null')
    page.picture(build + '/page/pair.png')

    os.remove(conf + '/pair.conf')
    assert server.wait(60) == 0
    shows('verdict', 'Open this page on another host')
END
DUET_CONF_DIR=$dir/conf DUET_NODE=delta PYTHONDONTWRITEBYTECODE=1 \
  unshare --net --mount --pid --fork --kill-child --mount-proc bash -ec '
    ip link set lo up
    mount -t tmpfs tmpfs /run
    exec /usr/bin/python3 "$@"' - "$dir/page.py" "$browser" "$BUILD"
