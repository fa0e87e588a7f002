#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An image of any format is imported with all of its data, or is refused, even
# if one of its files was cut short.  SEED= and CUTS= choose other cuts.
. "$(dirname "$0")/../lib/functions.sh"

require_command qemu-img qemu-io
tools=$PWD/tests/tools
cd "$dir" || fail "no $dir"
"$tools/cut-images.py" "$BUILD/tests/tool-import" "${SEED:-1}" \
  "${CUTS:-$(short_or_long 4 60)}"
