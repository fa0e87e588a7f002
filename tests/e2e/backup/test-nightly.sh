#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The nightly backup creates chains and deletes old ones.  A failed run leaves
# nothing behind.  If an incremental backup fails, a full backup starts a new
# chain.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

start_volume
tonight 1
tonight 2
expect_backups 2
tonight 3
expect_backups 1
expect_snapshot

ln -s /bin/false "$dir/bin/qemu-img"
before=$(cd "$dir/nightly" && find . | sort)
! back_up disk || fail 'the backup succeeded without a working qemu-img'
[ "$(cd "$dir/nightly" && find . | sort)" = "$before" ] ||
  fail 'the failed backup left files behind'
rm "$dir/bin/qemu-img"
expect_snapshot
tonight 4
expect_backups 2
restore_all

# The list of changes is lost.
CHAINS=4
tonight 5
ctl a snapshot delete "$(basename "$newest" .qcow2)" ||
  fail "$(cat "$dir/says")"
tonight 6
restore_all

# An older file of the chain is lost, so the chain cannot be continued.
PER_CHAIN=7
tonight 7
tonight 8
rm "$dir/nightly/$(find_backups | tail -n 2 | head -n 1)"
tonight 9
expect_snapshot
qemu-img compare "$dir/nightly/$newest" "$dir/${newest##*/}.raw" > /dev/null ||
  fail "$newest cannot be restored"
