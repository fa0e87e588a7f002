# SPDX-License-Identifier: BSD-3-Clause
"""The goals: a row for each, with what was measured beside it."""

from collections.abc import Iterator

import mirror
import snapshot_scale
from measure import ratios, spread

MIB = 1 << 20
DEAD_MS = 1000  # the default of dead=


def text(value, unit, field='median'):
    """Of a spread: FIELD, and least to greatest in parentheses if there
    are more than one.
    """
    digits = 2 if unit == 'x' else 1
    one = f'{value[field]:.{digits}f}{unit}'
    if value['count'] == 1:
        return one
    return f'{one} ({value["min"]:.{digits}f} to {value["max"]:.{digits}f})'


def row(what, value, unit, sign, bound, field='median'):
    """REACHED is None when there is nothing to compare."""
    if value is None:
        return {'what': what, 'value': 'not measured',
                'bound': f'{sign} {bound}{unit}', 'reached': None}
    number = value[field]
    return {'what': what, 'value': text(value, unit, field),
            'bound': f'{sign} {bound}{unit}', 'spread': value,
            'reached': number <= bound if sign == '<=' else number >= bound}


def to_floor(results, job, of, floor):
    """Requests per second of OF against what FLOOR could do of them."""
    return ratios([f['per_second'] for f in results['jobs']['jobs'][job][of]],
                  [f['per_second'] for f in results['jobs']['floors'][floor]])


def compare(results, job, of, to, field='per_second', to_job=None):
    jobs = results['jobs']['jobs']
    first = jobs.get(job, {}).get(of)
    second = jobs.get(to_job or job, {}).get(to)
    if not first or not second:
        return None
    return ratios([f[field] for f in first], [f[field] for f in second])


def job_rows(results):
    def against(job, of, to, **more):
        return compare(results, job, of, to, **more)

    yield row('4K write, depth 1: p50 to that of the floor',
              against('write-1', 'duet', 'floor', field='p50'),
              'x', '<=', 1.15)
    yield row('4K write, depth 32: to durable nbdkit file',
              against('write-32', 'duet', 'fua'), 'x', '>=', 1.5)
    yield row('4K write, depth 32: to what the disk takes of two copies',
              to_floor(results, 'write-32', 'duet', 'deep'), 'x', '>=', 0.8)
    yield row('4K write, depth 32: to the qemu mirror',
              against('write-32', 'duet', 'mirror'), 'x', '>=', 5)
    yield row('4K write: depth 128 to depth 32',
              against('write-128', 'duet', 'duet', to_job='write-32'),
              'x', '>=', 1)
    yield row('4K write: 8 clients of depth 16 to one of depth 32',
              against('write-8x16', 'duet', 'duet', to_job='write-32'),
              'x', '>=', 1)
    yield row('128K sequential write, depth 8: to durable nbdkit file',
              against('seqwrite', 'duet', 'fua'), 'x', '>=', 0.8)
    yield row('128K sequential write: to what the disk takes of two copies',
              to_floor(results, 'seqwrite', 'duet', 'bulk'), 'x', '>=', 0.8)
    for job, what in (('write-32', '4K write, depth 32'),
                      ('seqwrite', '128K sequential write, depth 8')):
        yield row(f'{what}, durability=flush: to nbdkit file',
                  against('cached-' + job, 'cached', 'file'), 'x', '>=', 0.6)
    yield row('128K sequential write, durability=flush: to the floor',
              against('cached-seqwrite', 'cached', 'floor'), 'x', '>=', 0.8)
    yield row('flush after 4K writes, durability=flush: p50 to that of '
              'two fdatasyncs', against('cached-flush', 'cached', 'floor',
                                        field='p50'), 'x', '<=', 1.15)
    for depth in (1, 32):
        yield row(f'4K read, depth {depth}: to nbdkit file',
                  against(f'read-{depth}', 'duet', 'file'), 'x', '>=', 0.97)
    yield row('128K sequential read, depth 8: to nbdkit file',
              against('seqread', 'duet', 'file'), 'x', '>=', 0.97)
    for job, contestants in results['jobs']['jobs'].items():
        if 'proxy' in contestants and 'nbdplugin' in contestants:
            yield row(f"{job}: duetproxy to nbdkit's nbd plugin",
                      against(job, 'proxy', 'nbdplugin'), 'x', '>=', 1)


def growth_rows(results):
    for dirty in results['growth']['dirty']:
        size = f'{dirty["dirty"] // MIB} MiB'
        limit = min(dirty['write_bytes_per_second'],
                    dirty['stream_bytes_per_second'])
        yield row(f'resync of {size}: to the slower of disk and TCP',
                  spread([dirty['bytes_per_second'] / limit]), 'x', '>=', 0.8)
        yield row(f'write p99 in a resync of {size}: to beside a plain copy',
                  spread([dirty['p99_ms'] / dirty['copy_p99_ms']]),
                  'x', '<=', 1.2)
        yield row(f'longest write in a resync of {size}',
                  spread([dirty['longest_ms']]), ' ms', '<=', 20)
        yield row(f'longest write in a resync of {size}: to beside a plain '
                  'copy', spread([dirty['longest_ms']
                                  / dirty['copy_longest_ms']]),
                  'x', '<=', 1.2)
    sizes = results['growth']['size']
    yield row('start, at any size',
              spread([s['start_s']['median'] * 1e3 for s in sizes]),
              ' ms', '<=', 50, 'max')
    memory = [s['rss_bytes'] / MIB for s in sizes if s['size'] <= 256 << 30]
    yield row('memory, up to 256 GiB', spread(memory), ' MiB', '<=', 64,
              'max')


def pause_rows(results):
    pauses = results['pauses']
    killed = pauses.get('primary killed')
    yield row('pause, primary killed: median', killed, ' ms', '<=', 20)
    yield row('pause, primary killed: longest', killed, ' ms', '<=', 100,
              'max')
    yield row('pause, primary stopped', pauses.get('primary stopped'), ' ms',
              '<=', DEAD_MS + 100, 'max')
    yield row('pause, backup killed', pauses.get('backup killed'), ' ms',
              '<=', 20, 'max')


def slow_rows(results):
    if 'skipped' in results['slow']:
        return
    for request_ms, figures in results['slow'].items():
        yield row(f'pause, switchover on disks of {request_ms} ms: median',
                  figures['pause_ms'], ' ms', '<=', 1000)


def cpu_rows(results):
    """Processor time for one write that is durable."""
    jobs = results['proxies']['write-32']

    def used(contestant, who):
        return [f['cpu_us'][who] for f in jobs[contestant]]

    for contestant, where in (('duet', ''), ('proxy', ' behind the proxy')):
        yield row(f'4K write, depth 32{where}: processor time of the primary '
                  "to nbdkit's file plugin",
                  ratios(used(contestant, 'primary'), used('fua', 'primary')),
                  'x', '<=', 1.3)
        yield row(f'4K write, depth 32{where}: processor time of the backup '
                  'to the primary', ratios(used(contestant, 'backup'),
                                           used(contestant, 'primary')),
                  'x', '<=', 0.5)


def proxy_rows(results):
    def against(job, to, field='per_second'):
        jobs = results['proxies'][job]
        if to not in jobs:
            return None
        return ratios([f[field] for f in jobs['proxy']],
                      [f[field] for f in jobs[to]])

    for job, what in (('read-32', '4K read, depth 32'),
                      ('write-32', '4K write, depth 32'),
                      ('seqread', '128K sequential read'),
                      ('seqwrite', '128K sequential write')):
        yield row(f'{what}: duetproxy to HAProxy', against(job, 'haproxy'),
                  'x', '>=', 1)
    yield row("4K read, depth 32: duetproxy to nbdkit's nbd plugin",
              against('read-32', 'nbdplugin'), 'x', '>=', 2)
    yield row('4K read, depth 1: p50 through duetproxy to HAProxy',
              against('read-1', 'haproxy', 'p50'), 'x', '<=', 1)
    yield from cpu_rows(results)


def processor_rows(results: dict) -> Iterator[dict]:
    for job, what, goal in (('write-32', '4K write, depth 32', 1.2),
                            ('write-1', '4K write, depth 1', 1.5),
                            ('seqwrite', '128K sequential write', 1.6)):
        used = {who: [f['cpu_us']['primary'] for f in figures]
                for who, figures in results['processor'][job].items()}
        yield row(f'{what}, separate disks: processor time of the primary to '
                  "nbdkit's file plugin", ratios(used['duet'], used['fua']),
                  'x', '<=', goal)


def line_rows(results):
    for name, figures in results['lines'].get('lines', {}).items():
        if name == 'no delay':  # growth_rows has that
            continue
        goal = 0.6 if 'jitter' in name else 0.8
        rates = figures['bytes_per_second']
        for kind, what in (('resync', 'resync'), ('fill', 'first fill')):
            yield row(f'line of {name}: {what} to TCP',
                      ratios(rates[kind], rates['tcp']), 'x', '>=', goal)
        tcp = spread(rates['tcp'])['median']
        yield row(f'line of {name}: resync under a client of depth 32 to TCP',
                  spread([figures['loaded_bytes_per_second'] / tcp]),
                  'x', '>=', 0.3)
        yield row(f"line of {name}: that client's p99 to idle",
                  spread([figures['p99_ms'] / figures['idle_p99_ms']]),
                  'x', '<=', 2)


def idle_rows(results):
    """A volume that nobody uses, with a proxy that nobody uses."""
    part = results['idle']

    def both(key):
        return part['serving'][key] + part['proxy'][key]

    yield row('memory of an idle volume and its proxy', spread(
        [(both('bytes') + both('kernel_bytes')) / MIB]), ' MiB', '<=', 10)
    yield row('processor time of 100 idle nodes',
              spread([part['node']['processor_percent'] * 100]), ' %',
              '<=', 10)


def snapshot_rows(results):
    snapshots = results['snapshots']

    def speed(both):
        return ratios([figures['per_second'] for _, figures in both],
                      [figures['per_second'] for figures, _ in both])

    for state, what, goal in (
            ('deleted', 'after its only snapshot was deleted', 0.97),
            ('released', 'after its only snapshot was released', 0.97),
            ('kept', 'with a snapshot, pieces written before', 0.97),
            ('first', 'with a snapshot, first write to each piece', 0.2)):
        for depth in (1, 32):
            yield row(f'4K write, depth {depth}, {what}: to a volume without',
                      speed(snapshots['writes'][state][depth]), 'x', '>=',
                      goal)
    for depth, pauses in snapshots['pauses_ms'].items():
        yield row(f'longest write while a snapshot is made, depth {depth}',
                  spread(pauses), ' ms', '<=', 20)
    backups = snapshots['backups']
    for what, field in (('time', 'seconds'), ('bytes', 'bytes')):
        yield row(f'{what} of a backup of 1 % changes: to a full one',
                  spread([backups['part'][field] / backups['full'][field]]),
                  'x', '<=', 0.05)
    for node in ('standby', 'primary'):
        yield row(f'write p99 while a backup reads the {node}: to idle',
                  spread([backups['p99_ms'][node] / backups['p99_ms']['idle']]),
                  'x', '<=', 2)


def snapshot_scale_rows(results: dict) -> Iterator[dict]:
    for what, value, unit, bound in snapshot_scale.goals(
            results['snapshot_scale']):
        yield row(what, spread([value]), unit, '<=', bound)


def mirror_rows(results: dict) -> Iterator[dict]:
    for what, value, unit, bound, is_lower in mirror.goals(results['mirror']):
        yield row(what, spread([value]), unit, '>=' if is_lower else '<=',
                  bound)


def rows(results):
    for part, make in (('jobs', job_rows), ('growth', growth_rows),
                       ('pauses', pause_rows), ('slow', slow_rows),
                       ('proxies', proxy_rows), ('lines', line_rows),
                       ('processor', processor_rows), ('idle', idle_rows),
                       ('snapshots', snapshot_rows),
                       ('snapshot_scale', snapshot_scale_rows),
                       ('mirror', mirror_rows)):
        if part in results:
            yield from make(results)
