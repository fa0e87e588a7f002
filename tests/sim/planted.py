#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks that each planted bug (mutant) matches one place in the sources.

Usage: planted.py MUTANTS SOURCE...

Lists the mutants that no longer apply, and exits with 1 if there are any.
`make tidy` runs this check, because building all mutants takes minutes.
"""

import sys


def hunks(lines):
    """Yield the (old, new) text of each hunk of one mutant."""
    old = new = "\n"
    for line in [*lines, "@@"]:
        kind, text = line[:1], line[1:] + "\n"
        if kind in ("-", " "):
            old += text
        if kind in ("+", " "):
            new += text
        if kind == "@" and old != "\n":
            yield old, new
            old = new = "\n"


def apply_error(sources, lines):
    """Return why the change does not apply, or None."""
    sources = dict(sources)
    for old, new in hunks(lines):
        places = [name for name, text in sources.items()
                  for _ in range(text.count(old))]
        if len(places) != 1:
            return "its text matches %d places: %s" % (
                len(places), old.strip().split("\n")[0])
        name = places[0]
        sources[name] = sources[name].replace(old, new)
    return None


def main():
    sources = {}
    for name in sys.argv[2:]:
        with open(name, encoding="utf-8") as file:
            sources[name] = "\n" + file.read()
    mutants = {}
    name = None
    with open(sys.argv[1], encoding="utf-8") as file:
        for line in file.read().split("\n"):
            if line.startswith("mutant "):
                name = line.split()[1]
                mutants[name] = []
            elif name and line[:1] in ("-", "+", " ", "@"):
                mutants[name].append(line)
    faults = 0
    for name, lines in mutants.items():
        why = apply_error(sources, lines)
        if why:
            faults += 1
            print("%s: planted bug %s: %s" % (sys.argv[1], name, why))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
