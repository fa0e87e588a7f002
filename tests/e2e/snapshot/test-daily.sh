#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs everyday operations and faults in random order, on a large volume, and
# in the long run also on a small one.  The volume, its backups and all
# snapshots on both nodes must match a model: see tests/daily/run.py.  SEED= and
# STEPS= select another run; `make daily` runs for longer.
. "$(dirname "$0")/../lib/functions.sh"

require_command qemu-img qemu-nbd
export PYTHONDONTWRITEBYTECODE=1
steps=0 # each kind of step once
[ -z "${RUN_SECONDS:-}" ] || steps=100
# shellcheck disable=SC2154 # functions.sh has them
timeout -k 10 $((${RUN_SECONDS:-0} + 200 * slack * patience)) \
  tests/daily/run.py --folder "$dir" --build "$BUILD" \
  --nbdkit "$NBDKIT" --port "${nbd_port[a]}" \
  --links "${link_port[a]}" "${link_port[b]}" --patience "$slack" \
  ${runtime:+--preload "$runtime" "$BUILD/sanitizer-first.so"} \
  ${LOCAL:+--local} --settings ${DURABILITY:+durability="$DURABILITY"} \
  ${CACHE:+cache="$CACHE"} \
  --seed "${SEED:-1}" --steps "${STEPS:-$steps}" --seconds "${RUN_SECONDS:-0}"
