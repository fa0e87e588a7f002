#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A mirror of 0.8 keeps all its states in an upgrade, and in a downgrade.
# Rounds work with each release at each site.  A return needs the same one.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/release-functions.sh

declare -A pattern_of # by state
pattern=0

# hold_newest: the newest state has $pattern, and must stay.
hold_newest ()
{
  succeeds gamma mirror hold offsite
  pattern_of[$(states vm1 state | tail -n 1)]=$pattern
}

# Only sites with the same release can do this.
returns ()
{
  succeeds gamma mirror promote offsite
  io gamma vm1 "write -P $((++pattern)) 0 1M"
  succeeds gamma mirror return offsite --to=beta --yes
  hold_newest
}

# works [returns]: checks a round, and all earlier states.
works ()
{
  local state
  new_state $((++pattern))
  hold_newest
  "$@"
  io alpha vm1 "read -P $pattern 0 1M"
  succeeds beta mirror verify offsite
  for state in "${!pattern_of[@]}"; do
    state_has vm1 "$state" "${pattern_of[$state]}"
  done
  mirror_is_well beta gamma
}

build_older 0.8 "${programs[@]/#/build/}"
start_sites
volumes=()
for name in alpha beta gamma; do
  install_from $name "$older"
done
volumes=(vm1)
succeeds alpha create vm1 8M --peer-via=ssh
succeeds alpha mirror add offsite --to=gamma
works returns

echo 'a new mirror and an old source'
install_from gamma "$BUILD"
works
refused_at 1 'beta has duet 0.8, upgrade it' \
  gamma mirror return offsite --to=beta --yes
refused_at 1 'gamma refuses this command of duet 0.8' \
  beta mirror return offsite --from=gamma --yes
on_machine gamma sh -c 'ls /var/lib/duet/*.snapshots/0000000000000000.twin'

echo 'both are new'
install_from alpha "$BUILD"
install_from beta "$BUILD"
works returns

echo 'an old mirror and a new source'
install_from gamma "$older"
works
install_from gamma "$BUILD"
works
[ ${#pattern_of[@]} = 7 ] || fail "${#pattern_of[@]} states were held"
