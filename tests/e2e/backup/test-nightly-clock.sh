#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The clock is years ahead on one night and years behind on another.  Backups
# and snapshots are still made each night, and the oldest are deleted first.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

# expect_snapshots DATE...
expect_snapshots ()
{
  ctl a snapshot list --json
  [ "$(jq -r '[.snapshots[].name | select(test("^scheduled-") | not) |
      sub("^scheduled.(?<day>.*)T.*"; .day)] | join(" ")' "$dir/says")" = \
    "$*" ] || fail "expected $*: $(cat "$dir/says")"
}

start_volume daily=3
echo snapshots=daily=3 >> "$dir/conf/disk.conf"
ctl a snapshot create scheduled.mine
! ctl a snapshot create scheduled.2020-01-01T00:00:00Z ||
  fail 'a user has taken a name of the schedule'
for one in 0 3653 -3653 3 4 5; do
  tonight $one
  today snapshot --scheduled
  hour=23 today snapshot --scheduled
  [ $one != 3 ] ||
    expect_snapshots scheduled.mine 2040-01-04 2020-01-03 2030-01-06
done
expect_backups 4f 5i 6i
expect_snapshots scheduled.mine 2030-01-0{6,7,8}
