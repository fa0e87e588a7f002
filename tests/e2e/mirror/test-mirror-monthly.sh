#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The monthly verify compares the newest state with the pair, on the side that
# connects.  A difference and an unreachable site are reported as problems.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

monthly=(verify --all --scheduled)

# reports HOST PART
reports ()
{
  duetctl_at "$1" monitor || true
  says "the monthly verify $2"
}

# a_month_later HOST
a_month_later ()
{
  local file
  file=$(root_of "$1")/var/lib/duet-mirror/offsite/verified.json
  [ ! -e "$file" ] || sed -Ei 's/("time": *)[0-9]+/\11/' "$file"
}

# check_side HOST OTHER PATTERN: HOST connects to OTHER.
check_side ()
{
  # The list of changes lacks this write, because the test removes the list.
  local last
  last=$(on_machine alpha duetctl snapshot list vm1 --json |
           jq -r '.snapshots[0].name')
  io alpha vm1 "write -P $3 0 1M"
  succeeds alpha snapshot delete "$last" vm1
  succeeds alpha snapshot create "$last" vm1
  succeeds "$1" mirror sync offsite
  newest_has vm1 "read -P $(($3 - 1)) 0 1M"

  a_month_later "$1"
  succeeds "$1" "${monthly[@]}"
  newest_has vm1 "read -P $3 0 1M"
  # The second run of the month does not hide the problem.
  succeeds "$1" "${monthly[@]}"
  reports "$1" 'has found a difference'
  succeeds "$1" mirror verify offsite
  mirror_is_well "$1"

  a_month_later "$1"
  on_machine "$2" mv .ssh/authorized_keys keys
  ! duetctl_at "$1" "${monthly[@]}" || fail "$(cat "$dir/says")"
  reports "$1" 'could not compare'
  on_machine "$2" mv keys .ssh/authorized_keys
  succeeds "$1" "${monthly[@]}"
  mirror_is_well "$1"
}

start_sites
succeeds alpha create vm1 4M --peer-via=ssh
succeeds alpha mirror add offsite --to=gamma
new_state 1
check_side alpha gamma 2

echo 'the hosts of the pair do not stop each other'
lock=$(root_of gamma)/var/lib/duet-mirror/offsite/verify
exec {held}< "$lock"
flock "$held"
refused_at 1 'another verify runs' beta mirror verify offsite
succeeds beta "${monthly[@]}"
exec {held}<&-
mirror_is_well beta

succeeds gamma mirror add offsite --from=alpha
check_side gamma alpha 3
