#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A nightly backup is killed halfway, as by a power cut.  The next run deletes
# the leftover files and snapshot.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

require_command ss setsid
start_volume
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(12 << 20), 0)'
PER_CHAIN=1 CHAINS=4
tonight 1

# Limit the rate, so that the backup can be killed halfway.
cat > "$dir/bin/duetctl" << END
#!/bin/sh
[ "\$1" != backup ] || set -- "\$@" --rate=1M
exec "$DUETCTL" "\$@"
END
chmod +x "$dir/bin/duetctl"
PATH=$dir/bin:$PATH setsid docs/examples/duet-backup disk \
  "$dir/nightly" > "$dir/says" 2>&1 &
night=$!
tracked+=("$night")
wait_for 20 'socket=$(ss -xlpH | grep "pid=$(pgrep -g "$night" qemu-nbd),")' ||
  fail "$(cat "$dir/says")"
# The killed backup cannot remove libnbd's temporary folder, so the test does.
socket=$(grep -o '/tmp/libnbd[^/]*' <<< "$socket")
at_exit "rm -r '$socket'"
! back_up disk || fail 'two backups ran at the same time'
grep -q 'another backup to .* is running' "$dir/says" ||
  fail "$(cat "$dir/says")"
kill -KILL -- "-$night"
wait_for 10 '! pgrep -g "$night"'
rm "$dir/bin/duetctl"
find "$dir/nightly" -name '*.part' | grep -q . ||
  fail 'the backup was not killed halfway'

tonight 2
left=$(find "$dir/nightly" -name '*.part*')
[ -z "$left" ] || fail "there is still $left"
[ "$(find "$dir/nightly" -mindepth 1 -type d | wc -l)" = 2 ] ||
  fail "there is still $(find "$dir/nightly" -type d -empty)"
expect_snapshot
restore_all
