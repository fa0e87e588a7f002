#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Fills the table of explained messages in problems.md from the sources.

Usage: update-messages.py REASON_TABLE DOCUMENT

Each comment in REASON_TABLE becomes a row, with the messages of the entries
below it.  Entries without a comment are left out.  In DOCUMENT, two markers
enclose the table.
"""

import re
import sys
from pathlib import Path

LITERAL = r'"(?:[^"\\]|\\.)*"'
STRING = rf'{LITERAL}(?:\s*{LITERAL})*'
SECTION = re.compile(r'^/\* --- (.+) \*/$', re.M)
ENTRY = re.compile(
    rf'(?:REASON|ADVICE) \(\s*(\w+),\s*({STRING}(?:,\s*{STRING})?)\)')
ROW = re.compile(
    r'/\* (?P<comment>(?:(?!\*/).)*)\*/'
    rf'(?P<entries>(?:\n{ENTRY.pattern})+)', re.S)
BLOCK = re.compile(r'(<!-- From reason-table.h -->\n)(?:\|.*\n)*(<!-- end -->)')
HEAD = '| message | explanation |\n|---|---|\n'


class Mismatch(Exception):
    """The two files do not fit together; the text says what to change."""


def unquote(string: str) -> str:
    """Returns the text of adjacent C string literals."""
    text = ''.join(literal[1:-1] for literal in re.findall(LITERAL, string))
    return re.sub(r'\\(["\\])', r'\1', text)


def format_messages(entries: str) -> list[str]:
    return ['`' + ': '.join(map(unquote, re.findall(STRING, strings))) + '`'
            for _, strings in ENTRY.findall(entries)]


def format_row(row: re.Match[str]) -> str:
    cell = '<br>'.join(format_messages(row['entries']))
    comment = ' '.join(row['comment'].replace('\n * ', ' ').split())
    return f'| {cell} | {comment} |\n'


def format_section(name: str, section: str) -> str:
    if rest := ENTRY.sub('', ROW.sub('', section)).strip():
        raise Mismatch(f'cannot read "{rest.splitlines()[0]}"; write it like '
                       'the other entries')
    rows = ''.join(map(format_row, ROW.finditer(section)))
    return rows and f'| **{name}** | |\n{rows}'


def fill_block(source: str, document: str) -> str:
    preamble, *parts = SECTION.split(source)
    if entry := ENTRY.search(preamble):
        raise Mismatch(f'{entry[1]} is in no section; move it into one')
    table = HEAD + ''.join(map(format_section, parts[::2], parts[1::2]))
    text, count = BLOCK.subn(lambda old: old[1] + table + old[2], document)
    if count != 1:
        raise Mismatch('the document must have exactly one pair of markers')
    return text


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    source, document = map(Path, sys.argv[1:])
    try:
        document.write_text(fill_block(source.read_text('utf-8'),
                                       document.read_text('utf-8')), 'utf-8')
    except Mismatch as mismatch:
        sys.exit(f'{source}: {mismatch}')
    except OSError as error:
        sys.exit(f'{error.filename}: {error.strerror}')


if __name__ == '__main__':
    main()
