#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# docs/recovery.md has every sentence of replicator/core/reason-table.h, word
# by word, and no other; code uses each of them; and the tests and stories that
# the document names exist.
. "$(dirname "$0")/functions.sh"

/usr/bin/python3 - > "$dir/out" << 'END' || fail "$(cat "$dir/out")"
import glob, os, re, sys

LITERAL = r'"(?:[^"\\]|\\.)*"'
COLUMN = r"%s(?:\s*%s)*" % (LITERAL, LITERAL)
ENTRY = (r"^(?:REASON|ADVICE) \(\s*(\w+),\s*(%s(?:,\s*%s)?)\)$"
         % (COLUMN, COLUMN))

def content (column):
    parts = re.findall (LITERAL, column)
    return "".join (part[1:-1] for part in parts).replace ('\\"', '"')

sources = "".join (open (path).read ()
                   for path in glob.glob ("replicator/**/*.c", recursive=True))
said, told, missing = {}, {}, []
table = open ("replicator/core/reason-table.h").read ()
for name, columns in re.findall (ENTRY, table, re.M):
    said[": ".join (map (content, re.findall (COLUMN, columns)))] = name
    if not re.search (r"\bREASON_%s\b" % name, sources):
        missing.append ("no code has this reason: " + name)
document = open ("docs/recovery.md").read ()
for line in document.split ("\n"):
    match = re.match (r"\| `(.+?)` \|", line)
    if match:
        told[match[1]] = line
for text in sorted (set (said) - set (told)):
    missing.append ("not told: %s (%s)" % (text, said[text]))
for text in sorted (set (told) - set (said)):
    # net/ knows nothing of nodes, and has its own words.
    if '"%s"' % text not in sources:
        missing.append ("nobody says: %s" % text)
for test in sorted (set (re.findall (r"\btest-[a-z0-9-]+", document))):
    if not os.path.exists ("tests/e2e/%s.sh" % test):
        missing.append ("no such test: " + test)
for check in sorted (set (re.findall (r"\bcheck-[a-z0-9-]+", document))):
    if not os.path.exists ("tests/unit/%s.c" % check):
        missing.append ("no such test: " + check)
for story in sorted (set (re.findall (r"\bstory ([a-z][a-z0-9-]+)", document))):
    if not os.path.exists ("tests/sim/stories/%s.txt" % story):
        missing.append ("no such story: " + story)
print ("\n".join (missing) or "%d sentences" % len (said))
sys.exit (len (missing) > 0)
END
cat "$dir/out"
