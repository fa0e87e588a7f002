#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The bench still starts, measures one part, and writes its results.  long-bench
# runs all parts.  Speed is not judged.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'measures programs without sanitizers'

mkdir "$dir/data"
PYTHONDONTWRITEBYTECODE=1 BUILD=$BUILD BENCH=smoke PARTS=counts DIR=$dir/data \
  OUT=$dir/out bench/run.py > "$dir/table" 2> "$dir/bench.log"
jq -e '.counts | length == 8 and all (.sleeps.primary > 0)' \
  "$dir/out/results.json" || fail "$(cat "$dir/out/results.json")"
cmp "$dir/table" "$dir/out/table.md"
[ -z "$(ls "$dir/data")" ] || fail 'it left files behind'
