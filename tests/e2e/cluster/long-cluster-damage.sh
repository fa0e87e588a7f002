#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The disks of four hosts return wrong bytes: after power cuts, and during
# moves, rebuilds and backups.  One copy is always good, so no guest and no
# backup gets an error or wrong data.  With DAMAGE=no, the same rounds must
# report no checksum error.  DURATION is in seconds.  PLAN names the rounds of
# tests/cluster/damage.py to play instead.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-random-functions.sh

require_command qemu-img qemu-nbd
# shellcheck disable=SC2086 # PLAN has several words
run_cluster --seed="${SEED:-1}" --seconds="${DURATION:-1800}" \
  --damage="${DAMAGE:-yes}" ${PLAN:+--plan $PLAN}
