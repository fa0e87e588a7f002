#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs everyday operations in random order: writes, trims, resizes, crashes,
# snapshots, interrupted backups, nightly backups with a clock that jumps, and
# rollbacks.  Reads and restores must return the written data, and no backup may
# be refused.  SEED= and STEPS= select another run; `make daily` runs for
# longer.
. "$(dirname "$0")/../lib/functions.sh"

require_command qemu-img qemu-nbd
# shellcheck disable=SC2154 # functions.sh has them
timeout -k 10 $((${RUN_SECONDS:-0} + 280 * patience)) \
  /usr/bin/python3 tests/tools/daily.py --folder "$dir" --build "$BUILD" \
  --nbdkit "$NBDKIT" --port "${nbd_port[a]}" \
  --links "${link_port[a]}" "${link_port[b]}" --patience "$patience" \
  ${runtime:+--preload "$runtime" "$BUILD/sanitizer-first.so"} \
  --seed "${SEED:-1}" --steps "${STEPS:-40}" --seconds "${RUN_SECONDS:-0}"
