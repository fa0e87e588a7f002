#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With the key of the rounds, the source cannot make a kept state expire: not
# with a wrong date, and not by deleting another disk of the same guest.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

require_command faketime
first=vm-1-disk-0 second=vm-1-disk-1
start_sites peer-via=ssh
succeeds alpha create $first 8M
succeeds alpha mirror add offsite --to=gamma --retain=daily=2
io alpha $first 'write -P 1 0 1M'
succeeds alpha mirror sync offsite
oldest=$(states $first state)

# The first state of the new disk needs one of the other disk.
succeeds alpha create $second 8M
io alpha $first 'write -P 2 0 1M'
succeeds alpha mirror sync offsite
common=$(states $second state)
succeeds alpha delete $second --data --yes

io alpha $first 'write -P 9 0 1M'
for days in +1 +2 +400 -30; do
  on_machine alpha env NO_FAKE_STAT=1 faketime -m --exclude-monotonic \
    -f "${days}d" duetctl mirror sync offsite
done
newest_has $first 'read -P 9 0 1M'
state_has $first "$oldest" 1
state_has $first "$common" 2
# One more stays if the day has changed meanwhile.
(($(states $first state | wc -l) <= 4)) || fail "$(states $first state)"
