#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The synopses of the node and the proxy agree with the table of options.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'make docs uses the programs without sanitizers'

# check_page PAGE FIRST_WORDS COMMAND...
check_page ()
{
  local page=docs/man/$1
  sed "0,/ \[http=HOST:PORT\]/s///" "$page" > "$dir/page"
  ! cmp -s "$page" "$dir/page" || fail "the synopsis of $page has no http="
  docs/update-options.sh "$dir/page" "${@:2}"
  diff "$page" "$dir/page" || fail "$page is outdated: run make docs"
}

check_page nbdkit-duet-plugin.pod 'nbdkit duet' \
  nbdkit "$BUILD/nbdkit-duet-plugin.so"
check_page duetproxy.pod PARAMETER: "$DUETPROXY"

sed -i '/by make docs/d' "$dir/page"
! docs/update-options.sh "$dir/page" PARAMETER: "$DUETPROXY" 2> "$dir/error" ||
  fail 'a man page without the marker was accepted'
grep -q 'add this line above the synopsis' "$dir/error"
