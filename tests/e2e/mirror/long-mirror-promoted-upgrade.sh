#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A mirror of an earlier release is upgraded while one volume is promoted, and
# just after another one has returned.  It keeps all states and all content.
# A return also works with an earlier release on either side.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/release-functions.sh

CACHE= # dabd9366 does not know it

# returns VOLUME PATTERN: writes PATTERN at the mirror, and returns the volume.
returns ()
{
  io gamma "$1" "write -P $2 0 1M"
  succeeds gamma mirror return offsite --to=alpha --yes
  io alpha "$1" "read -P $2 0 1M"
}

all_states ()
{
  on_machine gamma duetctl mirror states offsite --json |
    jq -r '.[] | "\(.volume) \(.state)"' | sort
}

start_sites
for release in dabd9366 add82b3b; do
  echo "$release"
  build_older $release "${programs[@]/#/build/}"
  volumes=()
  for name in alpha beta gamma; do
    install_from $name "$older"
  done
  volumes=(vm1 vm2 vm3)
  for volume in "${volumes[@]}"; do
    succeeds alpha create "$volume" 4M --peer-via=ssh
  done
  succeeds alpha mirror add offsite --to=gamma
  new_state 1
  first=$(states vm1 state)
  new_state 2
  succeeds gamma mirror promote offsite --volumes=vm2
  returns vm2 3
  succeeds gamma mirror promote offsite --volumes=vm1
  io gamma vm1 'write -P 4 1M 1M'
  before=$(all_states)

  echo 'the mirror is upgraded'
  install_from gamma "$BUILD"
  [ "$(all_states)" = "$before" ] || fail "other states: $(all_states)"
  succeeds gamma mirror promote offsite --volumes=vm2
  io gamma vm2 'read -P 3 0 1M'
  [ "$(states vm3 state | wc -l)" = 2 ] || fail 'vm3 has got a state'
  succeeds gamma mirror verify offsite

  echo 'an earlier pair'
  returns vm1 5
  io alpha vm1 'read -P 4 1M 1M'
  newest_has vm1 'read -P 5 0 1M'
  [ -z "$(comm -23 <(echo "$before") <(all_states))" ] || fail 'states are lost'
  succeeds gamma mirror promote offsite --volumes=vm1
  refused_at 1 'it is promoted' alpha mirror sync offsite
  succeeds gamma mirror promote offsite --undo --yes

  echo 'the pair is upgraded'
  for name in alpha beta; do
    install_from $name "$BUILD"
  done
  new_state 6
  succeeds alpha mirror verify offsite
  state_has vm1 "$first" 1
  newest_has vm1 'read -P 6 0 1M'
  succeeds alpha mirror remove offsite
  succeeds gamma mirror remove offsite --data --yes

  echo 'an earlier mirror'
  install_from gamma "$older"
  succeeds alpha mirror add offsite --to=gamma --volumes=vm1
  new_state 7
  succeeds gamma mirror promote offsite
  returns vm1 8
  new_state 9
  succeeds alpha mirror remove offsite
  succeeds gamma mirror remove offsite --data --yes
  for volume in "${volumes[@]}"; do
    succeeds alpha delete "$volume" --data --yes --peer-via=ssh
  done
done
