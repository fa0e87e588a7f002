#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# stand-in-make.sh ARG...: wraps make in a copy of the sources (copy_sources).
# The packages from `make deb` are cached in the real build folder, so that the
# next test can reuse them.
set -euo pipefail

make=$(PATH=${PATH#*:} command -v make)
[ "$*" = deb ] || exec "$make" "$@"

# The copy's build folder contains symbolic links into the real build folder.
cache=$(dirname "$(realpath build/duetctl)")/packages
exec 9> "$cache.lock"
flock 9
inputs_hash=$(find -L Makefile LICENSE README.md version docs \
            replicator/{packaging,proxmox} \
            build/{duetctl,duetproxy,nbdkit} build/*.so -type f \
            -exec sha256sum {} + | sha256sum)
if [ "$(cat "$cache/made-of" 2> /dev/null)" = "$inputs_hash" ]; then
  mkdir -p build/deb
else
  "$make" deb
  rm -rf "$cache"
  mkdir "$cache"
  cp build/deb/*.deb "$cache/"
  echo "$inputs_hash" > "$cache/made-of"
fi
cp "$cache"/*.deb build/deb/
