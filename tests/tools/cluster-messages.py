#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Prints the messages that these C files report, with "..." for their values.

Usage: cluster-messages.py FILE...

test-messages looks there for the messages of a cluster that the manual quotes.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

LITERAL = r'"(?:[^"\\]|\\.)*"'
STRING = rf'{LITERAL}(?:\s*{LITERAL})*'
# The functions that report a message, and the index of its argument.
REPORTERS = {'complain': 0, 'fail_with': 1, 'complain_advise': 1,
             'fail_advising': 2, 'FINDING': 4}
CALL = re.compile(rf'\b({"|".join(REPORTERS)}) \(')
TOKEN = re.compile(rf"{LITERAL}|'(?:[^'\\]|\\.)'|[(),]")
CONVERSION = re.compile(r'(?:%[-.*\d]*[lz]*[a-z]|\$\d)+')


def find_macros(source: str) -> dict[str, str]:
    return dict(re.findall(rf'#define (\w+)\s+({STRING})',
                           source.replace('\\\n', '\n')))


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
    """Yields each message of SOURCE."""
    for call in CALL.finditer(source):
        argument = list(split_arguments(source, call.end()))[REPORTERS[call[1]]]
        argument = re.sub(r'\bPRI\w+', '"u"', argument)
        argument = re.sub(rf'{LITERAL}|\w+',
                          lambda word: macros.get(word[0], word[0]), argument)
        for string in re.findall(STRING, argument):
            text = ''.join(part[1:-1] for part in re.findall(LITERAL, string))
            text = CONVERSION.sub('...', text.replace('\\n', ' '))
            text = re.sub(r'\.{4}(?!\w)', '...', text)
            yield re.sub(r'\\(["\\])', r'\1', text)


def main() -> None:
    source = ''.join(Path(name).read_text('utf-8') for name in sys.argv[1:])
    print(*find_messages(source, find_macros(source)), sep='\n')


if __name__ == '__main__':
    main()
