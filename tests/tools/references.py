#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Prints each reference to the documentation that leads nowhere.

Usage: references.py FILE...

In Markdown, a reference is a link.  In other files, it is a phrase such as
'see "No whole copy" in docs/problems.md', in a message or a man page.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

LINK = re.compile(r'\]\((?!\w+://)([^)#\s]*)(?:#([^)\s]+))?\)')
PHRASE = re.compile(r'"([^"]+)" in (?:F<)?(docs/[\w/-]+\.md)')


def anchor(heading: str) -> str:
    return re.sub(r'[^\w -]', '', heading).lower().replace(' ', '-')


def references(file: Path) -> Iterator[tuple[Path, str]]:
    """Yields the file and the anchor of each; an anchor may be empty."""
    text = file.read_text('utf-8')
    if file.suffix == '.md':
        for name, section in LINK.findall(text):
            yield file.parent / name if name else file, section
        return
    # Join adjacent string literals of C, and the lines of a paragraph.
    text = re.sub(r'(?<!\\)"\s*\\?\n\s*"', '', text).replace('\\"', '"')
    for heading, name in PHRASE.findall(re.sub(r'\n( +\* )?', ' ', text)):
        yield Path(name), anchor(heading)


def exists(file: Path, section: str) -> bool:
    if not section or not file.exists():
        return file.exists()
    headings = re.findall(r'^#+ (.+)$', file.read_text('utf-8'), re.M)
    return section in map(anchor, headings)


def main() -> None:
    for file in map(Path, sys.argv[1:]):
        for target, section in references(file):
            if not exists(target, section):
                print(f'{file}: there is no {target}#{section}'.rstrip('#'))


if __name__ == '__main__':
    main()
