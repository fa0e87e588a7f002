#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# own-nbdkit.sh: a wrapper that is installed as lib/duet/nbdkit/nbdkit if the
# system's nbdkit has a known bug (build-nbdkit.sh).  duet-start prefers it.  It
# executes duet's own build of nbdkit.  That build searches other folders for
# plugins and filters, so their names are replaced by full paths.
here=$(dirname "$(readlink -f "$0")")
words=()
for word; do
  case $word in
    duet) word=@plugindir@/nbdkit-duet-plugin.so ;;
    --filter=*[./]*) ;;
    --filter=*) word=--filter=$here/filters/nbdkit-${word#*=}-filter.so ;;
  esac
  words+=("$word")
done
exec "$here/sbin/nbdkit" "${words[@]}"
