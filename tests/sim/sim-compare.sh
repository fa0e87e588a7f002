#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# sim-compare.sh [COMMIT]: does the working tree behave like COMMIT (default:
# HEAD)?  Use it after a change that only rearranges the core.
#
# Both simulators run the same seeds, SEEDS (200) in each mode.  A simulator
# prints a hash over all events and actions of each mode.  If a hash differs,
# the exit status is 1.  To find the cause, run one seed with --trace in both.
set -euo pipefail
cd "$(dirname "$0")/../.."

commit=$(git rev-parse --verify "${1:-HEAD}^{commit}")
build=${BUILD:-build}
seeds=${SEEDS:-200}
old=$build/compare/$commit

# Prints the mode, the number of events and the hash, for each mode of SIM.
hashes ()
{
  local sim=$1 mode
  for mode in $("$sim" --help | awk '$1 == "mode" { print $2 }'); do
    "$sim" --brief --mode "$mode" --seeds "$seeds" |
      awk -v mode="$mode" '$1 == mode { print $1, $4, $7 } /^FAILED/' || true
  done
}

if [ ! -e "$old/build/sim" ]; then
  mkdir -p "$old"
  git archive "$commit" | tar -x -C "$old"
  ln -sfn "$PWD/build-deps" "$old/build-deps"
  make -s -C "$old" BUILD=build build/sim
fi
if [ ! -e "$old/hashes-$seeds" ]; then
  hashes "$old/build/sim" > "$old/hashes.new"
  mv "$old/hashes.new" "$old/hashes-$seeds"
fi

make -s BUILD="$build" "$build/sim"
if ! hashes "$build/sim" | diff "$old/hashes-$seeds" -; then
  echo "The traces differ from those of $old/build/sim." >&2
  exit 1
fi
echo "$(wc -l < "$old/hashes-$seeds") modes, $seeds seeds each: equal traces"
