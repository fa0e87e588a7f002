#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks that a function's name shows which file defines it.

Usage: prefixes.py SOURCE...

A function that is not static begins with the name of its file: data-send.c
defines data_send_request.  A function of an interface that several files
implement may begin with the name of that interface: the header that declares
the function, or the folder.  In the core, only include/core.h is such an
interface.  Singular and plural count as the same name.

Lists the other functions, and exits with 1 if there are any.
"""

import re
import sys
from pathlib import Path

# These prefixes stay, because files in tests/lint-exempt.txt use them.
# The key is a file, or a folder with everything below it.
ESTABLISHED = {
    "replicator/node/control/snapshots.c": ["answer"],
    "replicator/node/core/structures/bitmaps-regions.c": ["bitmaps"],
    "replicator/node/core/structures/range-locks.c": ["ranges"],
    # run_NAME is the command NAME, and answer_NAME handles the request NAME.
    "replicator/duetctl": ["run", "answer"],
    "replicator/duetctl/host/find-node.c": ["find_future_node"],
    "replicator/duetctl/host/volumes.c": ["is_volume"],
    "replicator/shared/format/generation.c": ["gen"],
    "replicator/node/store/change-detector.c": ["detector"],
    "replicator/node/store/disk-identity.c": ["identity"],
}

DEFINITION = re.compile(r"^(?!static)\w[\w *]*\n(\w+) \([^{;]*\)\n\{", re.M)
DECLARATION = re.compile(r"^(?:\w[\w *]*[ *])?(\w+) \(", re.M)


def name_of(path: Path) -> str:
    """Return the prefix that belongs to a file or a folder."""
    return path.stem.removesuffix("-internal").replace("-", "_")


def has_prefix(function: str, prefix: str) -> bool:
    return re.match(prefix.removesuffix("s") + "s?(_|$)", function) is not None


def interfaces(source: Path, headers: list[Path]) -> list[str]:
    """Return the names of the interfaces of a function in SOURCE.

    HEADERS are the headers that declare the function.
    """
    if source.is_relative_to("replicator/node/core"):
        return [name_of(h) for h in headers if h.parent == Path("include")]
    return [name_of(path) for path in (*headers, *source.parents[:-2])]


def find_faults(sources: list[Path]) -> list[tuple[Path, str]]:
    """Return the file and the name of each function with a wrong prefix."""
    declared: dict[str, list[Path]] = {}
    for top in ("include", "replicator", "nbdkit-plugin"):
        for header in Path(top).rglob("*.h"):
            for function in DECLARATION.findall(header.read_text()):
                declared.setdefault(function, []).append(header)
    faults = []
    for source in sources:
        established = [prefix for path, names in ESTABLISHED.items()
                       if source.is_relative_to(path) for prefix in names]
        for function in DEFINITION.findall(source.read_text()):
            allowed = [name_of(source), "main", *established,
                       *interfaces(source, declared.get(function, []))]
            if not any(has_prefix(function, name) for name in allowed):
                faults.append((source, function))
    return faults


def main() -> int:
    faults = find_faults([Path(name) for name in sys.argv[1:]])
    for source, function in faults:
        print(f"{source}: {function} must begin with {name_of(source)}_")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
