#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl starts without the large libraries.  If a command needs one that is
# missing, the message names it.
. "$(dirname "$0")/../lib/functions.sh"

if ldd "$DUETCTL" | grep -E 'lib(nbd|curl|gnutls)'; then
  fail 'duetctl loads these libraries at its start'
fi

: > "$dir/libnbd.so.0"
export LD_LIBRARY_PATH=$dir
"$DUETCTL" --version
status=0
"$DUETCTL" backup day "$dir/day.qcow2" --from="$proxy_uri" \
  2> "$dir/says" || status=$?
[ "$status" = 1 ] || fail "status $status: $(cat "$dir/says")"
grep 'cannot load libnbd.so.0' "$dir/says" || fail "$(cat "$dir/says")"
