#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Fills the lists of messages in messages.md from the sources.

Usage: update-messages.py REASON_TABLE DOCUMENT REFUSALS...

In DOCUMENT, two markers enclose the messages of each section of REASON_TABLE.
Each comment of the section becomes a row of a table, with the messages of the
entries below it.  The messages without a comment follow as a list.

In these comments, a link to "#heading" leads to DOCUMENT if DOCUMENT has the
heading, and otherwise to recovery.md.

The files REFUSALS have duetctl's table of refusals, and the macros in it.  They
become one more section.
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
BLOCK = re.compile(
    r'(?P<begin><!-- From [\w.-]+: (?P<section>.+) -->\n)'
    r'(?:[|*].*\n|\n)*(?P<end><!-- end -->\n)')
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


def format_section(section: str) -> str:
    others = ROW.sub('', section)
    if rest := ENTRY.sub('', others).strip():
        raise Mismatch(f'cannot read "{rest.splitlines()[0]}"; write it like '
                       'the other entries')
    rows = ''.join(map(format_row, ROW.finditer(section)))
    items = ''.join(f'* {message}\n' for message in format_messages(others))
    return '\n'.join(filter(None, (rows and HEAD + rows, items)))


def resolve_links(rows: str, document: str) -> str:
    anchors = {re.sub(r'[^\w -]', '', heading).lower().replace(' ', '-')
               for heading in re.findall(r'^#+ (.+)$', document, re.M)}
    return re.sub(r'\]\(#([\w-]+)\)',
                  lambda link: link[0] if link[1] in anchors
                  else f'](recovery.md#{link[1]})', rows)


def refusals_as_section(source: str) -> str:
    """Returns duetctl's refusals in the format of REASON_TABLE."""
    macros = dict(re.findall(rf'#define (\w+)\s+({STRING})',
                             source.replace('\\\n', '\n')))
    section = '\n/* --- Refused changes of the pair */\n'
    for name, value in re.findall(rf'\[REFUSAL_(\w+)\] =\s*({STRING}|\w*)',
                                  source):
        text = macros.get(value, value)
        text = text.replace('$H', 'HOST').replace('$V', 'VOLUME')
        section += f'REASON ({name}, {text})\n'
    return section


def fill_blocks(source: str, document: str) -> str:
    preamble, *parts = SECTION.split(source)
    names = parts[::2]
    texts = dict(zip(names, map(format_section, parts[1::2])))
    marked = [block['section'] for block in BLOCK.finditer(document)]
    for name in names + marked:
        if names.count(name) != 1 or marked.count(name) != 1:
            raise Mismatch(f'"{name}" must name exactly one section, and '
                           'one pair of markers in the document')
    if entry := ENTRY.search(preamble):
        raise Mismatch(f'{entry[1]} is in no section; move it into one')

    def fill(block: re.Match[str]) -> str:
        text = resolve_links(texts[block['section']], document)
        return block['begin'] + text + block['end']

    return BLOCK.sub(fill, document)


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    source, document, *others = map(Path, sys.argv[1:])
    try:
        refusals = refusals_as_section(
            ''.join(path.read_text('utf-8') for path in others))
        text = fill_blocks(source.read_text('utf-8') + refusals,
                           document.read_text('utf-8'))
        document.write_text(text, 'utf-8')
    except Mismatch as mismatch:
        sys.exit(f'{source}: {mismatch}')
    except OSError as error:
        sys.exit(f'{error.filename}: {error.strerror}')


if __name__ == '__main__':
    main()
