#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# coverage.sh: prints how many lines of each of the SOURCES the simulator runs
# in SEEDS seeds.  cluster-sim.mk sets the variables.  The annotated sources
# stay in BUILD/cluster-coverage.
set -euo pipefail
cd "$(dirname "$0")/../.."

work=$BUILD/cluster-coverage
rm -rf "$work"
mkdir -p "$work"
for source in $SOURCES; do
  $COMPILE -O0 --coverage -c -o "$work/$(basename "$source" .c).o" "$source"
done

# libgcov must write real files, so it is linked after the replacements.
# shellcheck disable=SC2086  # lists, split on purpose
{
  $COMPILE -r -o "$work/all.part" "$work"/*.o $OBJECTS \
    "@$BUILD/cluster-sim.wraps" -Wl,--start-group "$BUILD/libduetctl.a" \
    "$BUILD/libduet.a" -Wl,--end-group -Wl,-T,tests/cluster-sim/statics.ld
  $COMPILE --coverage -Wl,-u,__gcov_dump -o "$work/sim" "$work/all.part" $LIBS
}
"$work/sim" --seeds "$SEEDS"

for source in $SOURCES; do
  $GCOV --stdout --object-directory "$work" "$source" 2> /dev/null |
    awk -F: -v source="$source" '$3 == "Source" { own = $4 == source } own' \
      > "$work/$(basename "$source").gcov"
done
awk -F: '
  function show(name, run, all) {
    printf "%-20s %5d of %5d lines  %3d %%\n", name, run, all, 100 * run / all
  }
  $1 !~ /-$/ { all[FILENAME]++; run[FILENAME] += $1 !~ /[#=]/ }
  END {
    for (i = 1; i < ARGC; i++) {
      name = ARGV[i]
      gsub (/^.*\/|\.gcov$/, "", name)
      show(name, run[ARGV[i]], all[ARGV[i]])
      run_sum += run[ARGV[i]]
      all_sum += all[ARGV[i]]
    }
    show("total", run_sum, all_sum)
  }' "$work"/*.gcov
