#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Scheduled backups refuse a folder that is missing, or whose disk is not
# mounted.  They follow a rename, and leave other files alone.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

use_folder ()
{
  sed -i "s,^backup-folder=.*,backup-folder=$1," "$dir/conf/disk.conf"
}

start_volume daily=1
day=0
use_folder "$target/none"
is_refused 'none cannot be opened: No such file'
use_folder /var/tmp
is_refused "/var/tmp is on the system's disk"
use_folder backups
! "$DUETCTL" check disk > "$dir/says" 2>&1 || fail 'a relative path is valid'
grep -q 'not an absolute path' "$dir/says" || fail "$(cat "$dir/says")"
use_folder "$target"
tonight 0

touch "${newest%/*}/notes.new" "$target/notes"
mv "$dir/conf/disk.conf" "$dir/conf/other.conf"
day=1
today backup --scheduled || fail "$(cat "$dir/says")"
today restore --from="$target" --json
jq -e 'map([.volume, .full]) == [["other", true], ["other", false]]' \
  "$dir/says" || fail "$(cat "$dir/says")"
tonight 7
expect_backups 3f
ls "${newest%/*}/notes.new" "$target/notes"
