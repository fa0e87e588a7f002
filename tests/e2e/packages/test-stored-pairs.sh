#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The pair and the mirror of each release open whole, and continue to work.  One
# volume has just returned from the mirror, and one is promoted there.  A mirror
# of 0.4 is converted later if its disk is missing, and after an interruption.
# tests/stored has the files.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/stored-functions.sh

# The upgrade finds no data disk, and a command later finds no space for a file.
delay_conversion ()
{
  local system data
  system=$(root_of gamma)/var/lib/duet-mirror/offsite
  data=$(root_of gamma)/var/lib/duet/offsite.mirror
  cp -a "$system" "$dir/before"
  on_machine gamma mount -t tmpfs empty /var/lib/duet
  migrate_hosts gamma
  refused_at 1 'Mount its disk' gamma mirror promote offsite
  on_machine gamma umount /var/lib/duet
  mkdir -p "$data/catalog.json.new/obstacle"
  refused_at 1 'Make space there' gamma mirror states offsite
  diff -r "$dir/before/guests" "$system/guests"
  cmp "$dir/before/catalog.json" "$system/catalog.json"
  [ -d "$data/guests" ] || fail 'the conversion has not begun'
  rm -r "$data/catalog.json.new"
}

check_mirror ()
{
  local older newer
  { read -r older; read -r newer; } < <(states vm1 state)
  on_machine gamma test ! -e /var/lib/duet-mirror/offsite/guests ||
    fail 'the old files remain'
  state_has vm1 "$older" 2
  state_has vm1 "$newer" 3
  ! is_since 0.5 || [ "$(states vm1 held | xargs)" = 'true false' ] ||
    fail 'the held state is lost'
  # Before 0.6, only the copy has the content of the return.
  succeeds gamma mirror promote offsite --volumes=vm2,vm-100-disk-0
  on_machine gamma grep -x 'memory: 512' \
    /var/lib/duet-mirror/offsite/recovered/qemu-server/100.conf
  io gamma vm2 'read -P 4 0 1M'
  io gamma vm3 'read -P 5 0 1M'
  succeeds gamma mirror return offsite --to=alpha --yes
  io alpha vm3 'read -P 5 0 1M'
  new_state 6
  newest_has vm1 'read -P 6 0 1M'
  succeeds gamma mirror verify offsite
  succeeds alpha mirror verify offsite
}

start_sites
for release in $(releases_with pair); do
  echo "$release"
  unpack_hosts pair
  migrate_hosts alpha beta
  if [ "$release" = 0.4 ]; then
    delay_conversion
  else
    migrate_hosts gamma
  fi
  reboot_hosts
  if is_since 0.4; then
    is_whole vm1 3 alpha beta
    is_whole vm2 4 alpha beta
    check_mirror
  else
    is_whole vm1 2 alpha beta
  fi
  succeeds beta create new 4M --peer-via=ssh
  succeeds alpha apply --yes --peer-via=ssh
  cmp "$(root_of alpha)/etc/duet/pair.json" "$(root_of beta)/etc/duet/pair.json"
  succeeds alpha delete vm1 --data --yes --peer-via=ssh
done
[ -d "$dir/before" ] || fail 'the files of 0.4 are missing'
