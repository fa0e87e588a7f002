#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Fills the tables of messages in messages.md from reason-table.h.

Usage: update-messages.py REASON_TABLE DOCUMENT

In DOCUMENT, a marker above each table names a section of REASON_TABLE.  The
head of the table stays, and each comment of the section becomes a row, with the
messages of the entries below it.  A message without a comment explains itself,
and is not listed.

In these comments, a link to "#heading" leads to DOCUMENT if DOCUMENT has the
heading, and otherwise to recovery.md.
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
TABLE = re.compile(
    r'(?P<head><!-- From reason-table.h: (?P<section>.+) -->\n'
    r'\|.+\n[-|]+\n)(?:\|.*\n)*')


class Mismatch(Exception):
    """The two files do not fit together; the text says what to change."""


def unquote(string: str) -> str:
    """Returns the text of adjacent C string literals."""
    text = ''.join(literal[1:-1] for literal in re.findall(LITERAL, string))
    return re.sub(r'\\(["\\])', r'\1', text)


def format_row(row: re.Match[str]) -> str:
    messages = [': '.join(map(unquote, re.findall(STRING, strings)))
                for _, strings in ENTRY.findall(row['entries'])]
    cell = '<br>'.join(f'`{message}`' for message in messages)
    comment = ' '.join(row['comment'].replace('\n * ', ' ').split())
    return f'| {cell} | {comment} |\n'


def format_section(section: str) -> str:
    if rest := ENTRY.sub('', ROW.sub('', section)).strip():
        raise Mismatch(f'cannot read "{rest.splitlines()[0]}"; write it like '
                       'the other entries')
    return ''.join(map(format_row, ROW.finditer(section)))


def resolve_links(rows: str, document: str) -> str:
    anchors = {re.sub(r'[^\w -]', '', heading).lower().replace(' ', '-')
               for heading in re.findall(r'^#+ (.+)$', document, re.M)}
    return re.sub(r'\]\(#([\w-]+)\)',
                  lambda link: link[0] if link[1] in anchors
                  else f'](recovery.md#{link[1]})', rows)


def fill_tables(source: str, document: str) -> str:
    preamble, *parts = SECTION.split(source)
    names = parts[::2]
    rows = dict(zip(names, map(format_section, parts[1::2])))
    marked = [table['section'] for table in TABLE.finditer(document)]
    for name in names + marked:
        if names.count(name) != 1 or marked.count(name) != bool(rows[name]):
            raise Mismatch(f'"{name}" must name exactly one section, and '
                           'one table of the document if it has comments')
    if entry := ENTRY.search(preamble):
        raise Mismatch(f'{entry[1]} is in no section; move it into one')

    def fill(table: re.Match[str]) -> str:
        return table['head'] + resolve_links(rows[table['section']], document)

    return TABLE.sub(fill, document)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    source, document = map(Path, sys.argv[1:])
    try:
        text = fill_tables(source.read_text('utf-8'),
                           document.read_text('utf-8'))
        document.write_text(text, 'utf-8')
    except Mismatch as mismatch:
        sys.exit(f'{source}: {mismatch}')
    except OSError as error:
        sys.exit(f'{error.filename}: {error.strerror}')


if __name__ == '__main__':
    main()
