#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The synopsis in each plugin's man page agrees with the table of options.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'make docs uses the plugins without sanitizers'

for plugin in duet duetproxy; do
  page=docs/man/nbdkit-$plugin-plugin.pod
  sed "0,/ \[http=HOST:PORT\]/s///" "$page" > "$dir/page"
  ! cmp -s "$page" "$dir/page" || fail "the synopsis of $page has no http="
  docs/update-options.sh "$BUILD" "$plugin" "$dir/page"
  diff "$page" "$dir/page" || fail "$page is outdated: run make docs"
done

sed '/by make docs/d' "$page" > "$dir/page"
! docs/update-options.sh "$BUILD" duetproxy "$dir/page" 2> "$dir/error" ||
  fail 'a man page without the marker was accepted'
grep -q 'add this line above the synopsis' "$dir/error"
