#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# docs/problems.md agrees with the code: it has a section for each kind of
# problem, and quotes only messages that exist.  The code uses each message.
. "$(dirname "$0")/../lib/functions.sh"

table=replicator/shared/format/reason-table.h
document=docs/problems.md

# generate SED_SCRIPT: updates $dir/new.md from an edited copy of the table.
generate ()
{
  sed "$1" $table > "$dir/table.h"
  cp "$document" "$dir/new.md"
  docs/update-messages.py "$dir/table.h" "$dir/new.md" 2> "$dir/error"
}

# expect_refusal SED_SCRIPT MESSAGE
expect_refusal ()
{
  ! generate "$1" || fail "the generator accepts this edit: $1"
  grep -q "$2" "$dir/error" || fail "$1: $(cat "$dir/error")"
}

# are_quoted_from FILE RANGE: FILE has each message of the rows in this RANGE.
are_quoted_from ()
{
  sed -n "$2"'{/^| `/p}' $document |
    sed 's/^| `//; s/` | .*//; s/`<br>`/\n/g' > "$dir/quoted"
  [ -s "$dir/quoted" ] || fail "no message is explained in $2"
  ! grep -vxFf "$1" "$dir/quoted" || fail 'no code prints these messages'
}

sed -n 's/^#define PROBLEM_.*"\(.*\)"$/\1/p' \
  replicator/shared/base/problem-kinds.h | sort > "$dir/kinds"
[ -s "$dir/kinds" ] || fail 'no kind was found'
sed -n 's/^## `\(.*\)`$/\1/p' $document | sort | diff "$dir/kinds" - ||
  fail 'the sections differ from the kinds of problems'
sed -n '/^## Kinds of problems/,/^## `/p' $document |
  grep -oP '\[\K[^]]+' | sort | diff "$dir/kinds" - ||
  fail 'the table of contents differs from the kinds of problems'

generate '' || fail "$(cat "$dir/error")"
diff $document "$dir/new.md" || fail "$document is outdated: run make docs"

# The compiler reads the table independently of the generator.
"${CC:-gcc}" -E -P '-DREASON(name, text)=text@' \
  '-DADVICE(name, text, advice)=text ": " advice@' $table |
  tr -d '\n' | sed -E 's/([^\\])" *"/\1/g; s/"@ */\n/g' |
  sed 's/^ *"//; s/\\"/"/g' > "$dir/reasons"
are_quoted_from "$dir/reasons" '/From reason-table/,/<!-- end/'

tests/tools/cluster-messages.py replicator/duetctl/cluster/*.[ch] \
  replicator/duetctl/commands/host-*.c \
  <(sed -n '/--- A cluster/,$p' replicator/shared/health/finding-table.h) \
  > "$dir/cluster"
are_quoted_from "$dir/cluster" '/^### Messages of a cluster/,$'

# A new comment becomes a row, or is refused.  It is never left out.
generate '/--- Rollback/a /* c */\nADVICE (NEW, "a", "b")\nREASON (TOO, "d")'
grep -qxF '| `a: b`<br>`d` | c |' "$dir/new.md" || fail 'the new row is missing'
generate '/--- Rollback/a REASON (NEW, "a")'
diff $document "$dir/new.md" || fail 'a message without a comment is listed'
expect_refusal '$a /* without an entry */' 'cannot read .*without an entry'
expect_refusal '$a REASON (NEW, MACRO)' 'cannot read .*NEW'
expect_refusal '1a REASON (NEW, "a")' 'NEW is in no section'
document=README.md expect_refusal '' 'one pair of markers'

# Each way in which the code of a cluster reports a message is found.
cat > "$dir/some.c" << 'END'
#define LONG \
  "a text in " "a macro"
complain (is (a, ',') ? LONG : "%s has %" PRIu64 " new " "copies", "a value");
fail_with (f (1, 2), "a (failed), %d step");
FINDING (NAME, 1, KIND, "not the $1 text", "a lasting problem")
END
printf '%s\n' 'a text in a macro' '... has ... new copies' \
  'a (failed), ... step' 'a lasting problem' |
  diff - <(tests/tools/cluster-messages.py "$dir/some.c") ||
  fail 'the messages of a cluster differ'

unused=$(comm -23 \
  <(tr -d '\n' < $table | grep -oP '(REASON|ADVICE) \( *\K\w+' | sort) \
  <(grep -rhoP --include='*.c' '\bREASON_\K\w+' replicator | sort -u))
[ -z "$unused" ] || fail "no code uses these reasons: $unused"
