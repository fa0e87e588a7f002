#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The duetctl of an earlier release promotes a volume.  The volume returns with
# an earlier duetctl on either side, and the mirror keeps all states.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/release-functions.sh

# use HOST FOLDER: replaces duetctl.
use ()
{
  cp --remove-destination "$2/duetctl" "$(root_of "$1")/${path:?}"
}

# returns PATTERN: writes PATTERN at the mirror, and sends it to the pair.
returns ()
{
  io gamma vm1 "write -P $1 0 1M"
  succeeds gamma mirror return offsite --to=alpha --yes
  io alpha vm1 "read -P $1 0 1M"
}

build_older add82b3b build/duetctl
start_sites
path=$(cd "$hosts_dir/gamma/upper" && find usr -type f -name duetctl \
         ! -path '*/share/*')
succeeds alpha create vm1 4M --peer-via=ssh
use gamma "$older"
succeeds alpha mirror add offsite --to=gamma
new_state 1
first=$(states vm1 state)

echo 'an earlier mirror, and a new pair'
succeeds gamma mirror promote offsite
returns 2
new_state 3

echo 'the mirror is upgraded while the volume is promoted; an earlier pair'
succeeds gamma mirror promote offsite
use gamma "$BUILD"
use alpha "$older"
refused_at 1 'it is promoted' alpha mirror sync offsite
returns 4
newest_has vm1 'read -P 4 0 1M'
new_state 5
succeeds alpha mirror verify offsite
state_has vm1 "$first" 1
newest_has vm1 'read -P 5 0 1M'
