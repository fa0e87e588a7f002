#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# docs/messages.md agrees with the code: its generated lists are up to date and
# complete, and the code uses each message.
. "$(dirname "$0")/../lib/functions.sh"

table=replicator/shared/format/reason-table.h
document=docs/messages.md
cluster=replicator/duetctl/cluster
refusals=(replicator/duetctl/{change/refusal.c,record/record.h})

# generate SED_SCRIPT: updates $dir/new.md from an edited copy of the table.
generate ()
{
  sed "$1" $table > "$dir/table.h"
  cp $document "$dir/new.md"
  docs/update-messages.py "$dir/table.h" "$dir/new.md" "$cluster" \
    "${refusals[@]}" 2> "$dir/error"
}

# expect_refusal SED_SCRIPT MESSAGE
expect_refusal ()
{
  ! generate "$1" || fail "the generator accepts this edit: $1"
  grep -q "$2" "$dir/error" || fail "$1: $(cat "$dir/error")"
}

generate '' || fail "$(cat "$dir/error")"
diff $document "$dir/new.md" || fail "$document is outdated: run make docs"

# The compiler reads the table independently of the generator.
count=0
while IFS= read -r message; do
  grep -qF -e "\`$message\`" $document || fail "not in $document: $message"
  count=$((count + 1))
done < <("${CC:-gcc}" -E -P '-DREASON(name, text)=text@' \
           '-DADVICE(name, text, advice)=text ": " advice@' $table |
           tr -d '\n' | sed -E 's/([^\\])" *"/\1/g; s/"@ */\n/g' |
           sed 's/^ *"//; s/\\"/"/g')
[ "$count" = "$(grep -cE '^(REASON|ADVICE) ' $table)" ] ||
  fail "only $count messages were checked"
# The refusal with $A has two texts.
[ "$(sed -n '/From refusal.c/,/<!-- end/p' $document | grep -c '^\* `')" = \
  $(($(grep -c '^  \[REFUSAL_' "${refusals[0]}") + 1)) ] ||
  fail 'a refusal is missing'
! grep -E '^\* `.*(\$[A-Z]|%[a-z])' $document || fail 'a placeholder is left'

# The code still has each message that the table for a cluster explains.
explained='/^## A cluster/,/From cluster/{/^| `/'
sed "${explained}d}" $document > "$dir/without.md"
sed -n "${explained}p}" $document | sed 's/^| //; s/ | .*//; s/<br>/\n/g' \
  > "$dir/explained"
[ -s "$dir/explained" ] || fail 'no message of a cluster is explained'
document=$dir/without.md generate '' || fail "$(cat "$dir/error")"
while IFS= read -r message; do
  grep -qxF "* $message" "$dir/new.md" || fail "no code prints $message"
done < "$dir/explained"

# recovery.md explains each kind of problem.
sed -n 's/^#define PROBLEM_.*"\(.*\)"$/\1/p' \
  replicator/shared/base/problem-kinds.h > "$dir/kinds"
sed -n '/^## Kinds of problems/,/^## A/p' docs/recovery.md > "$dir/explained"
[ -s "$dir/kinds" ] || fail 'no kind was found'
while read -r kind; do
  grep -qF "\`$kind\`" "$dir/explained" || fail "not in recovery.md: $kind"
done < "$dir/kinds"

# A new comment becomes a row, or is refused.  It is never left out.
generate '/--- Rollback/a /* c */\nADVICE (NEW, "a", "b")\nREASON (TOO, "d")'
grep -qxF '| `a: b`<br>`d` | c |' "$dir/new.md" || fail 'the new row is missing'
generate '/--- Rollback/a REASON (NEW, "a")'
grep -qxF '* `a`' "$dir/new.md" || fail 'a message without a comment is missing'
expect_refusal '$a /* without an entry */' 'cannot read .*without an entry'
expect_refusal '$a REASON (NEW, MACRO)' 'cannot read .*NEW'
expect_refusal '1a REASON (NEW, "a")' 'NEW is in no section'
expect_refusal '$a /* --- New */\nREASON (NEW, "a")' '"New" must name'

# Each way in which the code of a cluster reports a message is found.
cluster=$dir/cluster
mkdir "$cluster"
cat > "$cluster/some.c" << 'END'
#define LONG \
  "a text in " "a macro"
complain (is (a, ',') ? LONG : "%s has %" PRIu64 " new " "copies", "a value");
fail_with (f (1, 2), "a (failed), %d step");
FINDING (NAME, 1, KIND, "not the $1 text", "a lasting problem")
complain ("%s", passed_on);
complain ("%s cannot be saved.", no_word_to_search_for);
END
generate '' || fail "$(cat "$dir/error")"
printf '* `%s`\n' 'a (failed), ... step' 'a lasting problem' \
  'a text in a macro' '... has ... new copies' |
  diff - <(sed -n '/From cluster/,/<!-- end/{/^\*/p}' "$dir/new.md") ||
  fail 'the messages of a cluster differ'

unused=$(comm -23 \
  <(tr -d '\n' < $table | grep -oP '(REASON|ADVICE) \( *\K\w+' | sort) \
  <(grep -rhoP --include='*.c' '\bREASON_\K\w+' replicator | sort -u))
[ -z "$unused" ] || fail "no code uses these reasons: $unused"
