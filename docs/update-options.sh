#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# update-options.sh: fills the synopsis in a man page from the --help of
# COMMAND, which comes from replicator/shared/conf/table.c.
#
# Usage: update-options.sh MAN_PAGE FIRST_WORDS COMMAND...
set -euo pipefail

[ $# -ge 3 ] || { sed -n 's/^# \(Usage: \)/\1/p' "$0" >&2; exit 2; }
page=$1
marker='=for comment From replicator/shared/conf/table.c, by make docs:'
command=" $2 "
indent=${command//?/ }
columns=72 # man indents the synopsis by 7 columns

grep -qxF "$marker" "$page" ||
  { echo "$page: add this line above the synopsis: $marker" >&2; exit 1; }

synopsis=$(
  "${@:3}" --help |
    awk '/^[a-z-]+=/ { print $2 == "(required)" ? $1 : "[" $1 "]" }' |
    paste -s -d ' ' | fold -s -w $((columns - ${#indent})) |
    sed "s/ *$//; 1s/^/$command/; 2,\$s/^/$indent/")

# Replace the paragraph that follows the marker.
text=$(awk -v RS= -v ORS='\n\n' -v marker="$marker" -v synopsis="$synopsis" \
         '{ print previous == marker ? synopsis : $0; previous = $0 }' "$page")
printf '%s\n' "$text" > "$page"
