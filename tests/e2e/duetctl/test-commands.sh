#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl --help fits one screen.  duetctl(1) and duet-api(7) have the same
# commands, arguments and options as the help.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"

manual=docs/man/duetctl.pod

"$DUETCTL" --help --all > "$dir/help"
"$DUETCTL" --help > "$dir/short"
# The last of the screen's 24 lines is for the prompt.
[ "$(wc -l < "$dir/short")" -le 23 ] || fail 'more than one screen of help'
[ "$(wc -L < "$dir/help")" -le 80 ] || fail 'the help is wider than a screen'
[ "$(wc -L < "$dir/short")" -le 80 ] || fail 'the help is wider than a screen'
grep -q -e '--help --all$' "$dir/short" || fail 'the help does not name --all'
! grep -E '^  (finish|promote|discard|resync|dump-meta) ' "$dir/short" ||
  fail 'the short help has commands for recovery'
[ -z "$(sort "$dir/help" | uniq -d)" ] || fail 'a command is listed twice'
# A heading is followed by a command.
awk '/:$/ && heading { exit 1 } { heading = /:$/ }' "$dir/help" ||
  fail 'the help has an empty group'
sed -n 's/^  \([a-z]\)/ \1/p' "$dir/help" > "$dir/summaries"
[ "$(wc -l < "$dir/summaries")" -ge 11 ] || fail "$(cat "$dir/help")"
while IFS= read -r line; do
  grep -qxF "$line" "$manual" || fail "not in duetctl(1): $line"
done < "$dir/summaries"

# The section of each command begins with its synopsis, which can have more
# than one line.
awk '/^=head2 / { wanted = 1; next }
     wanted && /^ / { printf "%s%s", /^  / ? "" : "\n", $0; found = 1; next }
     found { wanted = found = 0 }' "$manual" docs/man/duet-api.pod |
  sed -n 's/^ duetctl //p' > "$dir/synopses"

# arguments: prints the lines of standard input without their options.
arguments ()
{
  sed 's/ *\[*--[^ ]*//g; s/ *$//' | sort -u
}

while read -r command _; do
  "$DUETCTL" "$command" --help
done < "$dir/summaries" > "$dir/details"
sed -n 's/^\(Usage:\|      \) duetctl //p' "$dir/details" | arguments \
  > "$dir/usage"
arguments < "$dir/synopses" | diff "$dir/usage" - ||
  fail 'the arguments differ: < duetctl --help, > duetctl(1)'

# options: prints the names of all options in standard input.
options ()
{
  { grep -o -e ' \[*--[a-z-]*' || true; } | tr -d ' [' | sort -u
}

# "snapshot" has the options of all commands that begin with it.
while read -r command _; do
  "$DUETCTL" "$command" --help | sed -n 's/^      --/ --/p' |
    options > "$dir/taken"
  { grep "^$command\( \|\$\)" "$dir/synopses" || fail "$command"; } |
    options | diff "$dir/taken" - ||
    fail "$command: the options differ: < duetctl --help, > duetctl(1)"
done < "$dir/summaries"
