#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cluster of release 0.6 has a superseded copy and an interrupted move.  It is
# upgraded one host at a time, while guests write.  Snapshots and moves work
# meanwhile.  Afterwards, each volume has exactly two equal copies.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-random-functions.sh
. tests/e2e/lib/release-functions.sh

build_older_packages 0.6
run_cluster --seed="${SEED:-1}" --upgrade-from="$older/deb"
