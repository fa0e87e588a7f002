#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Fills the lists of messages in messages.md from the sources.

Usage: update-messages.py REASON_TABLE DOCUMENT CLUSTER REFUSALS...

In DOCUMENT, two markers enclose the messages of each section of REASON_TABLE.
Each comment of the section becomes a row of a table, with the messages of the
entries below it.  The messages without a comment follow as a list.

In these comments, a link to "#heading" leads to DOCUMENT if DOCUMENT has the
heading, and otherwise to recovery.md.

The files REFUSALS have duetctl's table of refusals, and the macros in it.  They
become one more section.  So do the errors of the C files in the folder CLUSTER
and of the commands for hosts, with the findings about a cluster.  That section
omits messages that have only common words, or that a table in DOCUMENT
explains.
"""

import re
import sys
from collections.abc import Iterator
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
# The functions that report a message, and the index of its argument.
REPORTERS = {'complain': 0, 'fail_with': 1, 'complain_advise': 1,
             'fail_advising': 2, 'FINDING': 4}
CALL = re.compile(rf'\b({"|".join(REPORTERS)}) \(')
TOKEN = re.compile(rf"{LITERAL}|'(?:[^'\\]|\\.)'|[(),]")
CONVERSION = re.compile(r'(?:%[-.*\d]*[lz]*[a-z]|\$\d)+')
# A reader cannot find a message by these words.
COMMON = set('a as be because cannot changed command complete exists has is '
             'not nothing reached read renamed saved sent text the '
             'was'.split())
PLACEHOLDERS = {'$H': 'HOST', '$R': 'HOST', '$V': 'VOLUME'}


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


def find_macros(source: str) -> dict[str, str]:
    return dict(re.findall(rf'#define (\w+)\s+({STRING})',
                           source.replace('\\\n', '\n')))


def refusals_as_section(source: str) -> str:
    """Returns duetctl's refusals in the format of REASON_TABLE."""
    macros = find_macros(source)
    section = '\n/* --- Refused changes of the hosts */\n'
    for name, value in re.findall(rf'\[REFUSAL_(\w+)\] =\s*({STRING}|\w*)',
                                  source):
        text = macros.get(value, value)
        for placeholder, word in PLACEHOLDERS.items():
            text = text.replace(placeholder, word)
        for variant in dict.fromkeys(text.replace('$A', word)
                                     for word in ('both', 'all')):
            if '$' in variant:
                raise Mismatch(f'REFUSAL_{name} has an unknown placeholder')
            section += f'REASON ({name}, {variant})\n'
    return section


def split_arguments(source: str, start: int) -> Iterator[str]:
    """Yields the arguments of the call whose first argument is at START."""
    depth = 0
    for token in TOKEN.finditer(source, start):
        if token[0] in (',', ')') and depth == 0:
            yield source[start:token.start()]
            if token[0] == ')':
                return
            start = token.end()
        depth += (token[0] == '(') - (token[0] == ')')


def find_messages(source: str, macros: dict[str, str]) -> Iterator[str]:
    """Yields each message as one C string, with "..." for its values."""
    for call in CALL.finditer(source):
        argument = list(split_arguments(source, call.end()))[REPORTERS[call[1]]]
        argument = re.sub(r'\bPRI\w+', '"u"', argument)
        argument = re.sub(rf'{LITERAL}|\w+',
                          lambda word: macros.get(word[0], word[0]), argument)
        for string in re.findall(STRING, argument):
            text = ''.join(part[1:-1] for part in re.findall(LITERAL, string))
            text = CONVERSION.sub('...', text.replace('\\n', ' '))
            words = re.findall(r'[a-z]+', text.lower())
            # Shorter texts only pass on another message.
            if len(words) > 2 and not COMMON.issuperset(words):
                yield '"' + re.sub(r'\.{4}(?!\w)', '...', text) + '"'


def cluster_as_section(folder: Path, document: str) -> str:
    """Returns the messages of a cluster in the format of REASON_TABLE."""
    paths = [*folder.glob('*.[ch]'), *folder.parent.glob('commands/host-*.c')]
    source = ''.join(path.read_text('utf-8') for path in sorted(paths))
    for table in folder.parents[1].glob('shared/health/finding-table.h'):
        source += table.read_text('utf-8').partition('/* --- A cluster */')[2]
    messages = sorted(set(find_messages(source, find_macros(source))),
                      key=lambda text: (text.lstrip('".: ').lower(), text))
    explained = BLOCK.sub('', document)
    return '\n/* --- A cluster */\n' + ''.join(
        f'REASON (CLUSTER, {message})\n' for message in messages
        if f'`{unquote(message)}`' not in explained)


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
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    source, document, cluster, *others = map(Path, sys.argv[1:])
    try:
        refusals = refusals_as_section(
            ''.join(path.read_text('utf-8') for path in others))
        text = document.read_text('utf-8')
        sections = refusals + cluster_as_section(cluster, text)
        document.write_text(
            fill_blocks(source.read_text('utf-8') + sections, text), 'utf-8')
    except Mismatch as mismatch:
        sys.exit(f'{source}: {mismatch}')
    except OSError as error:
        sys.exit(f'{error.filename}: {error.strerror}')


if __name__ == '__main__':
    main()
