#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks the layers of the core and of duetctl in their object files.

Usage: layers.py [--order] OBJECT...

A file may call files of its own layer and of lower layers.  At most CYCLE_MAX
files may depend on each other.  In duetctl, the includes follow the layers too.
Objects outside the layers are ignored.

Lists the violations, and exits with 1 if there are any.  With --order, also
lists the files from the bottom to the top; the files of a cycle share a line.
"""

import re
import subprocess
import sys
from pathlib import Path

# The folders of each layer, from the bottom.  See docs/dev/architecture.md.
LAYERS = [
    ["format"],
    ["core/structures"],
    ["core/state"],
    ["core/clients", "core/pair", "core/resync", "core/commands"],
    ["core"],
    ["duetctl/output"],
    ["duetctl/record", "duetctl/decide"],
    ["duetctl/run"],
    ["duetctl/host"],
    ["duetctl/load", "duetctl/history", "duetctl/report"],
    ["duetctl/status"],
    ["duetctl/backup"],
    ["duetctl/volume"],
    ["duetctl/change", "duetctl/etcd"],
    ["duetctl/apply"],
    ["duetctl/witness"],
    ["duetctl/migrate"],
    ["duetctl/cluster"],
    ["duetctl/mirror"],
    ["duetctl/pair", "duetctl/maintenance"],
    ["duetctl/monitor"],
    ["duetctl/setup"],
    ["duetctl", "duetctl/commands", "duetctl/commands/mirror"],
]
CYCLE_MAX = {"format": 6, "core": 6, "duetctl": 3}
PREFIX = re.compile(r".*replicator/(node/|shared/)?")
INCLUDE = re.compile(r'^#include "(duetctl/.+/.+)"', re.M)

LAYER_OF = {folder: number
            for number, folders in enumerate(LAYERS) for folder in folders}

# For each file: the files that it calls, and one function of each.
Calls = dict[Path, dict[Path, str]]


def layer(source: Path) -> int:
    return LAYER_OF[str(source.parent)]


def find_upward_includes() -> list[str]:
    """Return a message for each include of a higher layer in duetctl."""
    top = Path("replicator")
    return [
        f"{source}: includes {header}, which is in a higher layer"
        for path in sorted(top.glob("duetctl/**/*.[ch]"))
        if str((source := path.relative_to(top)).parent) in LAYER_OF
        for header in map(Path, INCLUDE.findall(path.read_text()))
        if LAYER_OF.get(str(header.parent), 0) > layer(source)]


def read_calls(objects: list[str]) -> Calls:
    defined: dict[str, Path] = {}
    used: dict[Path, list[str]] = {}
    for name in objects:
        source = Path(PREFIX.sub("", name)).with_suffix(".c")
        if source.parts[0] not in CYCLE_MAX:
            continue
        if str(source.parent) not in LAYER_OF:
            sys.exit(f"{source}: its folder has no layer: add it to LAYERS")
        used[source] = []
        symbols = subprocess.check_output(["nm", "-gP", name], text=True)
        for symbol, kind, *_ in map(str.split, symbols.splitlines()):
            if kind == "U":
                used[source].append(symbol)
            else:
                defined[symbol] = source
    return {source: {defined[s]: s for s in symbols if s in defined}
            for source, symbols in used.items()}


def reachable(calls: Calls, start: Path) -> set[Path]:
    """Return START, and the files that it calls directly or indirectly."""
    found, todo = {start}, [start]
    while todo:
        new = calls[todo.pop()].keys() - found
        found |= new
        todo += new
    return found


def groups(calls: Calls) -> list[list[Path]]:
    """Group the files that depend on each other.  Lower groups come first."""
    below = {source: reachable(calls, source) for source in calls}
    result: list[list[Path]] = []
    for source in sorted(calls, key=lambda s: (layer(s), len(below[s]), s)):
        group = sorted(s for s in below[source] if source in below[s])
        if group not in result:
            result.append(group)
    return result


def main() -> int:
    calls = read_calls([name for name in sys.argv[1:] if name != "--order"])
    if not calls:
        sys.exit("layers.py: got no object file of the core")
    faults = [
        f"{source}: calls {function} in {other}, which is in a higher layer"
        for source in calls for other, function in calls[source].items()
        if layer(other) > layer(source)] + find_upward_includes()
    for group in groups(calls):
        names = " ".join(map(str, group))
        if "--order" in sys.argv:
            print(names)
        most = CYCLE_MAX[group[0].parts[0]]
        if len(group) > most:
            faults.append(f"{len(group)} files depend on each other, but at "
                          f"most {most} may: {names}")
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
