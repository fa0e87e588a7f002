#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Lists the names of files that the project mentions but does not have.

`make tidy` runs this check at the top level.  It reads code, comments,
makefiles and docs.  A name may omit its first folders, as in "conf/table.c".
"""

import os
import re
from collections.abc import Iterator
from pathlib import Path

FOLDERS = ("bench", "docs", "include", "nbdkit-plugin", "replicator", "tests")
NOT_TEXT = re.compile(r"\.(png|pyc)$|^tests/fuzz/corpus/|^bench/out/")
# Variables, patterns, URLs and system headers are no names.
NAME = re.compile(r"(?<![\w$/.*%<{},@+\\-])[\w.][\w./@-]*[\w/](?![\w*$%{<-])")
TOP = re.compile(r"(\$PWD|\{TOP\})/")
SOURCE = re.compile(r"\w\w\.(c|h|mk|pod)$|^test-.*\.sh$|-functions\.sh$")
# Placeholders, results of a build, and files of other projects.
IGNORED = re.compile(r"NAME|SUBJECT|TARGET|-x\.sh$|^self\.|^docs/d$"
                     r"|^bench/out|^tests/tool-|^tests/preload-"
                     r"|linux/|^drivers/|^sysexits\.h$|^config\.h$")
# In C, only comments and strings count: in code, a dot may select a member.
C_TOKEN = re.compile(r'(/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\n)|[^/"\n]+', re.DOTALL)


def project_files() -> list[Path]:
    files = [Path("Makefile"), Path("README.md"), Path(".ci/run")]
    for folder in FOLDERS:
        files += [path for path in Path(folder).rglob("*") if path.is_file()]
    return sorted(files)


def mentions(file: Path) -> Iterator[tuple[int, str]]:
    """Yield the line number and the name of each file that FILE mentions."""
    text = file.read_text(encoding="utf-8", errors="replace")
    if file.suffix in (".c", ".h"):
        text = C_TOKEN.sub(lambda token: token[1] or " ", text)
    for number, line in enumerate(text.split("\n"), 1):
        for name in NAME.findall(TOP.sub(" ", line)):
            is_path = name.startswith(tuple(f"{top}/" for top in FOLDERS))
            if (is_path or SOURCE.search(name)) and not IGNORED.search(name):
                yield number, name


def main() -> None:
    files = project_files()
    known = {"/".join(path.parts[first:])
             for file in files for path in (file, *file.parents)
             for first in range(len(path.parts))}
    for file in files:
        if NOT_TEXT.search(str(file)):
            continue
        for number, name in mentions(file):
            if name.rstrip("/") not in known and \
                    not os.path.exists(file.parent / name):
                print(f"{file}:{number}: there is no {name}")


if __name__ == "__main__":
    main()
