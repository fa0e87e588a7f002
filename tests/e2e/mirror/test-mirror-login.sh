#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The source loses root's login at its mirror, unless nobody else has one.  A
# login that remains is a problem.  Without it, the source cannot shorten the
# retention, and a return says which login it needs.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

start_sites peer-via=ssh
own_keys alpha beta gamma
allow alpha beta gamma
allow beta alpha gamma
allow gamma gamma
succeeds alpha create vm1 8M

echo 'The keys of the source are the only way in'
succeeds alpha mirror add offsite --to=gamma
says 'keeps its login at the mirror, because no other way'
has_login alpha gamma
for name in alpha gamma; do
  open_logins $name
  says 'root of alpha, beta can log in at the mirror'
done
refused_at 1 'cannot change the retention' alpha mirror add offsite \
  --to=gamma --retain=daily=1 --yes

echo 'The administrator has a key too'
ssh-keygen -q -t ed25519 -N '' -C me@laptop -f "$dir/laptop"
cat "$dir/laptop.pub" >> "$(root_of gamma)/root/.ssh/authorized_keys"
cp "$dir/laptop.pub" "$(root_of alpha)/root/.ssh/"
succeeds alpha mirror add offsite --to=gamma
says 'root of alpha, beta can no longer log in'
! has_login alpha gamma && ! has_login beta gamma || fail 'a login remains'
grep -qxFf "$dir/laptop.pub" "$(root_of gamma)/root/.ssh/authorized_keys"
new_state 1
succeeds beta mirror sync offsite
no_open_login alpha gamma

echo 'The retention is changed at the mirror'
refused_at 1 'cannot change the retention' alpha mirror add offsite \
  --retain=daily=1 --yes
refused_at 2 'at the source' gamma mirror add offsite --rate=1M
succeeds gamma mirror add offsite --retain=daily=30 --yes
new_state 2
on_machine gamma jq -e '.retain == { daily: 30 }' \
  /var/lib/duet-mirror/offsite/settings.json
newest_has vm1 'read -P 2 0 1M'

echo 'A return needs a login'
succeeds gamma mirror promote offsite
refused_at 1 "needs root's login at gamma" alpha mirror return offsite \
  --from=gamma --yes
allow alpha gamma
succeeds alpha mirror return offsite --from=gamma --yes

echo 'That login is reported, and is revoked at the mirror'
new_state 3
open_logins alpha
says 'root of alpha can log in'
succeeds gamma mirror add offsite
! has_login alpha gamma || fail 'the login remains'
no_open_login gamma

echo 'The mirror connects'
allow alpha gamma
allow gamma alpha beta
succeeds gamma mirror add second --from=alpha --from=beta
! has_login alpha gamma || fail 'the login remains'
succeeds gamma mirror sync second
