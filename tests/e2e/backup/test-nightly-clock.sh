#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The nightly backup continues a chain that the script's first version began.
# The clock is years ahead on one night and years behind on another.  Each
# backup is still kept and can be restored, and the oldest are deleted first.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

start_volume
CHAINS=2
printf '#!/bin/sh\nexec /bin/date -d "$CLOCK" "$@"\n' > "$dir/bin/date"
chmod +x "$dir/bin/date"

first=nightly-2026-12-01T023000
mkdir "$dir/nightly/$first"
ctl a snapshot create "$first" || fail "$(cat "$dir/says")"
"$DUETCTL" backup "$first" "$dir/nightly/$first/$first.qcow2" disk
ctl a snapshot release "$first" || fail "$(cat "$dir/says")"
nbdcopy "$(node_uri a)" "$dir/$first.qcow2.raw"

for CLOCK in 2036-12-02 2016-12-03 2026-12-04; do
  export CLOCK
  tonight "${CLOCK:2:1}"
  [[ $newest = *"$CLOCK"* ]] || fail "the date is missing in $newest"
done
expect_backups 4
[ "$(find "$dir/nightly/$first" -name '*.qcow2' | wc -l)" = 2 ] ||
  fail "the first chain was not continued: $(find_backups)"
restore_all
CLOCK=2026-12-05
tonight 5
expect_backups 3
[ ! -e "$dir/nightly/$first" ] || fail 'the oldest chain was not deleted'
expect_snapshot
restore_all
