#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With write-back, the simulator kills the proxy, the nodes and each set of them
# at each step of a short run, and no rule is broken.
set -euo pipefail
cd "$(dirname "$0")/../../.."

result=$("${BUILD:-build}/sim" --mode whosts --kills --faults 0 --requests 6 \
  --seed 2) || { echo "$result"; exit 1; }
echo "$result"
# A seed without writes would have a single run.
awk '$1 == "whosts" { runs = $2 } END { exit runs < 100 }' <<< "$result"
