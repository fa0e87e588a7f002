#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# version.sh [--date]: prints the version of these sources: the release from
# include/version.h, and the time (UTC) of the newest change, so that apt treats
# a later build as newer.  In a clean git checkout, this is the time of the last
# commit.  Otherwise it is the mtime of the newest file, which git archive sets
# to the commit's time.  A file "version", which `make deb` creates in its copy
# of the tree, overrides both.  With --date, prints only the time (RFC 5322).
set -euo pipefail
cd "$(dirname "$0")/../.."

sources=(Makefile include nbdkit-plugin replicator docs)

newest_change ()
{
  local git=(git -c safe.directory='*')
  # Some other repository may have these files in a folder that it ignores.
  if "${git[@]}" ls-files --error-unmatch Makefile > /dev/null 2>&1 &&
     [ -z "$("${git[@]}" status --porcelain -- "${sources[@]}")" ]; then
    "${git[@]}" log -1 --format=%ct
  else
    find "${sources[@]}" -type f -printf '%T@\n' | sort -n | tail -n 1
  fi
}

if [ -s version ]; then
  version=$(cat version)
else
  seconds=$(newest_change)
  version=$(sed -n 's/^#define DUET_VERSION "\(.*\)"$/\1/p' include/version.h)
  version+=+$(date -u -d "@${seconds%.*}" +%Y%m%d.%H%M%S)
fi

if [ "${1:-}" = --date ]; then
  time=$(sed -E 's/.*\+(.{4})(..)(..)\.(..)(..)(..)$/\1-\2-\3 \4:\5:\6/' \
         <<< "$version")
  date -u -R -d "$time"
else
  echo "$version"
fi
