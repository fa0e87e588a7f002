#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# bench/compare.py measures two builds, and computes the right confidence
# intervals.  Speed is not judged.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'measures programs without sanitizers'
export BUILD BENCH=smoke DIR=$dir/data PYTHONDONTWRITEBYTECODE=1

# The expected ranks are those of the tables for the sign test.
PYTHONPATH=bench /usr/bin/python3 - << 'END'
from compare import describe, interval
for count, ranks in (6, (1, 6)), (10, (2, 9)), (20, (6, 15)), (100, (40, 61)):
    assert interval(list(range(count, 0, -1))) == ranks, count
assert describe([0.5] * 6) == '0.50x (0.50 to 0.50), slower'
assert describe([2] * 6) == '2.00x (2.00 to 2.00), faster'
assert describe([0.5] * 5 + [2]) == '0.50x (0.50 to 2.00)'
END

WITH=$BUILD ROUNDS=6 bench/compare.py > "$dir/table"
[ "$(grep -c 'x (.* to .*|.*x (.* to ' "$dir/table")" = 8 ] ||
  fail "the table is incomplete: $(cat "$dir/table")"
[ -z "$(ls "$dir/data")" ] || fail 'data files were left behind'

WITH=$BUILD ROUNDS=6 PARTS=processor bench/compare.py > "$dir/table"
[ "$(grep -c 'x (.* to .*|.*x (.* to ' "$dir/table")" = 2 ] ||
  fail "the table of processor times is incomplete: $(cat "$dir/table")"

WITH=$BUILD ROUNDS=6 PARTS=scattered bench/compare.py > "$dir/table"
[ "$(grep -c 'x (.* to ' "$dir/table")" = 4 ] ||
  fail "the table of scattered requests is incomplete: $(cat "$dir/table")"

if PYTHONPATH=bench /usr/bin/python3 -c \
     'import sys, lines; sys.exit(lines.missing())'; then
  WITH=$BUILD ROUNDS=6 PARTS=lines bench/compare.py > "$dir/table"
  [ "$(grep -c 'x (.* to ' "$dir/table")" = 3 ] ||
    fail "the table of resyncs is incomplete: $(cat "$dir/table")"
fi

! WITH=$dir bench/compare.py 2> "$dir/error" ||
  fail 'a folder without a build was accepted'
grep -q 'set WITH to its build folder' "$dir/error"
