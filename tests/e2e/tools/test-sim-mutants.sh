#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The simulator finds three planted bugs.  `make check-long` tries all that it
# finds soon, and `make sim-mutants` tries all.
set -euo pipefail
cd "$(dirname "$0")/../../.."

mutants='ack-before-peer etcd-not-asked flush-not-at-peer'
[ -z "${LONG:-}" ] || mutants=--quick
exec env -u MAKEFLAGS -u MFLAGS make --no-print-directory \
  sim-mutants-built MUTANTS="$mutants" JOBS=2 CC="${CC:-gcc}" SAN="${SAN:-}"
