#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks the commands that the messages in source files suggest.

Usage: suggestions.py TOOL_PARSE FILE...

Prints a line for each command and unit, which begins with "ok" or "wrong".
Each duetctl command goes to TOOL_PARSE.  Each unit after systemctl or
journalctl must be one that duet ships.

A command ends at a punctuation mark, or at one of the words in PROSE.  If the
words around it make it a noun (NOUN), it is no suggestion.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from fnmatch import fnmatch
from functools import cache
from itertools import takewhile
from pathlib import Path

PROSE = set('and as at first for here in instead on or there to with '
            'copies creates deletes does ends lists repairs reports says shows '
            'uses works'.split())
# "the device of duetctl attach", "duetctl move cannot ...".  With "again", the
# user repeats an own command.
NOUN = re.compile(r'\b(of|by|another|that) "?duetctl|'
                  r'duetctl( [\w-]+)*? (is|was|has|cannot|could|again)\b')
# These do not know the volume's name, so duetctl adds it to their texts.
COMPLETED = re.compile(r'/(node|proxy)/|/reason-table\.h')
SYSTEM_UNITS = ['ssh.service', 'systemd-journald.service', 'etcd.service']

LITERAL = r'"(?:[^"\\\n]|\\.)*"'
C_STRING = rf'(?:\b[A-Z]\w*\s+)*{LITERAL}(?:\s*(?:{LITERAL}|[A-Z]\w*))*'
C_TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|'(?:[^'\\]|\\.)'|({C_STRING})", re.S)
MACRO = re.compile(rf'#define (\w+)\s+({C_STRING})')
QUOTED = rf"{LITERAL}|'[^'\n]*'"
# Perl joins strings with a dot, and echo joins its arguments.
SCRIPT_STRING = rf'(?:{QUOTED})(?:(?:\s*\.\s*| *\\\n\s*)(?:{QUOTED}|[\w$]+))*'
HERE_DOCUMENT = re.compile(r'''<< ?['"]?(END)\b[^\n]*\n(.*?)^\1$''',
                           re.S | re.M)
COMMAND_END = re.compile(r'[.,:;](?:\s|$)|[()"&|]|\n(?![a-z-])|  ')
VALUE = re.compile(r'%[-.*\d]*[lz]*[a-z]|\$(\{\w+\}|\w*)(->\{\w+\}|\[\d\])?')


def unescape(text: str) -> str:
    return re.sub(r'\\(.)', lambda c: '\n' if c[1] == 'n' else c[1], text)


def join_c(string: str, macros: dict[str, str]) -> str:
    def expand(part: str) -> str:
        if part.startswith('"'):
            return unescape(part[1:-1])
        if part.startswith('PRI'):
            return 'u'
        return join_c(macros[part], macros) if part in macros else '%s'

    return ''.join(map(expand, re.findall(rf'{LITERAL}|\w+', string)))


def join_script(string: str) -> str:
    parts = re.findall(rf'{QUOTED}|\\\n|[\w$]+', string)
    return ''.join(unescape(part[1:-1]) if part[0] in '"\''
                   else ' ' if part[0] == '\\' else '%s' for part in parts)


@cache
def read(file: Path) -> str:
    text = file.read_text('utf-8', 'replace')
    return text.replace('\\\n', '\n') if file.suffix in ('.c', '.h') else text


def find_messages(file: Path, macros: dict[str, str]) -> Iterator[str]:
    source = read(file)
    if file.suffix in ('.c', '.h'):
        # The name of a macro is no part of its text.
        source = re.sub(r'#define \w+', '', source)
        for token in C_TOKEN.finditer(source):
            if token[1]:
                yield join_c(token[1], macros)
        return
    source = re.sub(r'^\s*(#|//).*', '', source, flags=re.M)
    if file.suffix == '.html':
        yield re.sub(r'</?\w+>', '"', source)
        return
    for _, text in HERE_DOCUMENT.findall(source):
        if not text.startswith('Usage'):
            yield text
    for string in re.findall(SCRIPT_STRING, source):
        # A script runs a string that begins with the command.
        if not re.match(r'.(duetctl|systemctl) ', string):
            yield join_script(string)


def words_of(text: str) -> list[str]:
    """Returns the words of the command that TEXT begins with."""
    command = COMMAND_END.split(text)[0]
    return list(takewhile(lambda word: word not in PROSE,
                          command.replace("'", '').split()))


def fill_in(message: str) -> str:
    """A value that continues a word, as in "upgrade%s", is more text."""
    return re.sub(r'(?<=\w)\0+', '', VALUE.sub('\0', message)).replace(
        '\0', 'VALUE')


@cache
def run(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.argv[1], *words], capture_output=True,
                          text=True, check=False)


def check_commands(message: str) -> Iterator[tuple[str, str]]:
    """Yields each command, and its error or ""."""
    for found in re.finditer(r'(\w+ "?)?(?<![/\w-])(duetctl)\s', message):
        words = words_of(message[found.start(2):])
        # A usage text or a version has no fixed command.
        if (len(words) < 2 or re.match('[A-Z[]', words[1])
                or NOUN.search((found[1] or '') + ' '.join(words))):
            continue
        result = run(*words[1:])
        yield ' '.join(words), ('' if result.returncode == 0 else
                                result.stderr.partition('\n')[0] or 'failed')


@cache
def shipped_units() -> list[str]:
    """etcd/instance.sh writes the units of the witnesses."""
    files = [*Path('replicator/packaging/systemd').iterdir(),
             *Path('replicator/proxmox').iterdir()]
    return [file.name.removesuffix('.in').replace('@', '@?*')
            for file in files] + ['duet-witness-?*.service']


def check_units(message: str) -> Iterator[tuple[str, str]]:
    # A script runs what is in $(...).
    pattern = r'(?<!VALUE\()\b(systemctl|journalctl(?: -\w+)* -\w*u) (.*)'
    for found in re.finditer(f'(?={pattern})', message):
        words = [word for word in words_of(found[2].partition(' has ')[0])
                 if not word.startswith('-')]
        for unit in words[found[1] == 'systemctl':]:
            name = unit if '.' in unit else unit + '.service'
            if unit != 'VALUE':
                yield 'unit ' + unit, '' if any(
                    fnmatch(name, known) or fnmatch(known, name)
                    for known in shipped_units() + SYSTEM_UNITS
                ) else 'duet has no such unit'


def main() -> None:
    files = list(map(Path, sys.argv[2:]))
    shared = dict(MACRO.findall(''.join(
        read(file) for file in files if file.suffix == '.h')))
    for file in filter(lambda file: 'ctl' in read(file), files):
        macros = shared | dict(MACRO.findall(read(file)))
        for text in find_messages(file, macros):
            if 'ctl' not in text:
                continue
            message = fill_in(text)
            if COMPLETED.search(str(file)):
                message = run('--complete',
                              message.replace('VALUE', 'VOLUME')).stdout
            for what, error in [*check_commands(message),
                                *check_units(message)]:
                print(f'wrong {file}: {what}: {error}' if error
                      else f'ok {file}: {what}')


if __name__ == '__main__':
    main()
