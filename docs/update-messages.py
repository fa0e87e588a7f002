#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Fills the tables of messages in messages.md from reason-table.h.

Usage: update-messages.py REASON_TABLE DOCUMENT

In DOCUMENT, a marker above each table names a section of REASON_TABLE.  The
head of the table stays, and each entry of the section becomes a row.  The first
column has the message.  The other columns come from the comment above the
entry: a line that begins with "Meaning:" fills the column "meaning".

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
    r'(?:/\* (?P<comment>(?:(?!\*/).)*)\*/\n)?(?:REASON|ADVICE) '
    rf'\(\s*(?P<name>\w+),\s*(?P<strings>{STRING}(?:,\s*{STRING})?)\)', re.S)
TABLE = re.compile(
    r'(?P<head><!-- From reason-table.h, by make docs: (?P<section>.+) -->\n'
    r'\| (?P<columns>.+) \|\n[-|]+\n)(?:\|.*\n)*')


class Mismatch(Exception):
    """The two files do not fit together; the text says what to change."""


def unquote(string: str) -> str:
    """Returns the text of adjacent C string literals."""
    text = ''.join(literal[1:-1] for literal in re.findall(LITERAL, string))
    return re.sub(r'\\(["\\])', r'\1', text)


def format_row(entry: re.Match[str], columns: list[str]) -> str:
    message = ': '.join(map(unquote, re.findall(STRING, entry['strings'])))
    comment = (entry['comment'] or '').replace('\n * ', '\n')
    labels = [column.capitalize() + ':' for column in columns[1:]]
    pattern = '\n'.join(re.escape(label) + ' (.+)' for label in labels)
    fields = re.fullmatch(pattern, comment, re.S)
    if fields is None:
        needed = f'a comment with {labels}' if labels else 'no comment'
        raise Mismatch(f'{entry["name"]} does not fit the columns of its '
                       f'table; it must have {needed}')
    cells = [f'`{message}`', *(' '.join(f.split()) for f in fields.groups())]
    return f'| {" | ".join(cells)} |\n'


def resolve_links(rows: str, document: str) -> str:
    anchors = {re.sub(r'[^\w -]', '', heading).lower().replace(' ', '-')
               for heading in re.findall(r'^#+ (.+)$', document, re.M)}
    return re.sub(r'\]\(#([\w-]+)\)',
                  lambda link: link[0] if link[1] in anchors
                  else f'](recovery.md#{link[1]})', rows)


def fill_tables(source: str, document: str) -> str:
    preamble, *parts = SECTION.split(source)
    names = parts[::2]
    sections = dict(zip(names, parts[1::2]))
    marked = [table['section'] for table in TABLE.finditer(document)]
    for name in names + marked:
        if names.count(name) != 1 or marked.count(name) != 1:
            raise Mismatch(f'"{name}" must name exactly one section, and '
                           'exactly one table of the document')
    if entry := ENTRY.search(preamble):
        raise Mismatch(f'{entry["name"]} is in no section; move it into one')

    def fill(table: re.Match[str]) -> str:
        section = sections[table['section']]
        if rest := ENTRY.sub('', section).strip():
            raise Mismatch(f'cannot read "{rest.splitlines()[0]}"; write it '
                           'like the other entries')
        rows = ''.join(format_row(entry, table['columns'].split(' | '))
                       for entry in ENTRY.finditer(section))
        return table['head'] + resolve_links(rows, document)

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
