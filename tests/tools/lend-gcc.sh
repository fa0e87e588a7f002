#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# lend-gcc.sh ROOT: makes this machine's GCC the default in the root file system
# ROOT, because Debian 12 and 13 have only older ones.  It uses the headers and
# libraries of ROOT.
set -euo pipefail

driver=$(gcc -v 2>&1 | sed -n 's/^COLLECT_GCC=//p')
driver=$(realpath "$(command -v "$driver")")
prefix=${driver%/bin/*}
if [ "$prefix" = /usr ]; then
  echo "lend-gcc.sh: $driver cannot be copied to $1.  Install GCC 16 in a" \
    'folder of its own, such as /opt/gcc, and put it first in PATH.' >&2
  exit 1
fi
rm -rf "$1/opt/gcc"
cp -a "$prefix" "$1/opt/gcc"
printf '#!/bin/sh\nexec /opt/gcc/bin/%s --sysroot=/ "$@"\n' "${driver##*/}" \
  > "$1/usr/local/bin/gcc"
chmod 755 "$1/usr/local/bin/gcc"
