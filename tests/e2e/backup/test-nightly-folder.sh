#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The nightly backup refuses a folder that does not exist, one that is empty
# because its disk is not mounted, and one with backups of another volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

# refuses VOLUME MESSAGE
refuses ()
{
  ! back_up "$1" || fail "not refused: $2"
  grep -q "$2" "$dir/says" || fail "$(cat "$dir/says")"
}

start_volume
rmdir "$dir/nightly"
refuses disk 'nightly does not exist: mount its disk'
[ ! -e "$dir/nightly" ] || fail 'the backup created the folder'
mkdir "$dir/nightly"
tonight 1
expect_snapshot

mv "$dir/nightly" "$dir/unmounted"
mkdir "$dir/nightly"
refuses disk 'nightly is empty, but disk has had backups: mount their disk'
rmdir "$dir/nightly" || fail 'the backup left files in the folder'
mv "$dir/unmounted" "$dir/nightly"

cp "$dir/conf/disk.conf" "$dir/conf/other.conf"
refuses other 'has the backups of disk'
expect_snapshot
tonight 2
expect_backups 2
restore_all
