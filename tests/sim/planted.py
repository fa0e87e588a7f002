#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Does the text of each planted bug still match one place in the sources?

planted.py MUTANTS SOURCE...: `make tidy` runs it, because planting them all
takes minutes.  Names those that do not apply; the exit status is 1 then.
"""

import sys


def hunks(lines):
    """The (old, new) texts of one mutant's change."""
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


def trouble(sources, lines):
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
        why = trouble(sources, lines)
        if why:
            faults += 1
            print("%s: planted bug %s: %s" % (sys.argv[1], name, why))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
