#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What add, promote, return and remove have reported survives a power cut of all
# hosts.  The temporary files of a cut block nothing.  The boot completes an
# interrupted add or promote.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

cut_all ()
{
  local name
  cut_power alpha beta gamma
  for name in alpha beta gamma; do
    give_power $name
  done
  succeeds alpha wait insync vm1 --timeout=120
}

# cut_in HOST UNIT ARGUMENT...: the power fails when the command enables UNIT.
cut_in ()
{
  local root
  root=$(root_of "$1")
  mkdir "$root/run/bin"
  printf '%s\n' '#!/bin/bash' \
    "[[ \$* = enable*$2* ]] || exec /usr/bin/systemctl \"\$@\"" \
    'touch /run/reached; sleep infinity' > "$root/run/bin/systemctl"
  chmod +x "$root/run/bin/systemctl"
  on_machine "$1" systemd-run --quiet -E PATH=/run/bin:/usr/bin duetctl "${@:3}"
  wait_for 120 "[ -e $root/run/reached ]" || fail "$2 is not enabled"
  cut_all
  wait_for 180 "! compgen -G '$(root_of "$1")/etc/duet/*ing'" ||
    fail 'a task remains'
}

start_sites
succeeds alpha create vm1 8M --peer-via=ssh
on_machine alpha bash -c 'mkdir -p /var/lib/duet-mirror/offsite
  cd /var/lib/duet-mirror/offsite; touch key key.pub key.new settings.json.new'
sync_disks alpha beta gamma

cut_in alpha duet-mirror@ mirror add offsite --to=gamma
succeeds beta mirror sync offsite
succeeds alpha mirror add offsite --to=gamma
cut_all
for name in alpha beta gamma; do
  on_machine $name systemctl is-active duet-mirror@offsite.timer
done
on_machine gamma touch /var/lib/duet/offsite.mirror/catalog.json.new
io alpha vm1 'write -P 1 0 1M'
succeeds beta mirror sync offsite
copy=$(states vm1 copy | tail -n 1)

cut_in gamma duet@vm1 mirror promote offsite
io gamma vm1 'read -P 1 0 1M'
cut_in gamma "duet@$copy" mirror promote offsite --undo --yes
[ "$(states vm1 copy | sort -u)" = "$copy" ] || fail 'not undone'

succeeds gamma mirror promote offsite
cut_all
succeeds gamma wait serving vm1 --timeout=120
io gamma vm1 'read -P 1 0 1M'
io gamma vm1 'write -P 2 0 1M'

succeeds gamma mirror return offsite --to=alpha --yes
cut_all
io alpha vm1 'read -P 2 0 1M'
succeeds gamma wait serving "$copy" --timeout=120
newest_has vm1 'read -P 2 0 1M'

succeeds alpha mirror remove offsite
succeeds gamma mirror remove offsite --data --yes
cut_all
pair_is_clean vm1
! on_machine gamma bash -c 'grep duet-mirror .ssh/authorized_keys
    find /var/lib/duet* /etc/duet /etc/systemd/system -name "*offsite*"' |
  grep . || fail 'gamma still has files of the mirror'
