#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The users' pages stay short enough to be read.  If a new feature needs more
# lines, first look for something that is said twice.
. "$(dirname "$0")/../lib/functions.sh"

pages_max=11
lines_max=3000
columns_max=100

mapfile -t pages < <(printf '%s\n' README.md docs/*.md | grep -v NEWS)
((${#pages[@]} <= pages_max)) || fail "too many pages: ${pages[*]}"
lines=$(cat "${pages[@]}" | wc -l)
((lines <= lines_max)) || fail "the pages have $lines lines, not $lines_max"

# Longer lines are no way around that.  Tables and commands cannot be wrapped.
! LC_ALL=C.UTF-8 grep -nP "^(?![|]|    ).{$columns_max}." "${pages[@]}" ||
  fail "these lines have more than $columns_max columns"
