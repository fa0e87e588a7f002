#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands of the manual upgrade three hosts of release 0.8, and restart one
# after the other.  Three guests write meanwhile.  No guest sees an error, no
# copy is rebuilt, and no mail is sent.  Each host stays off for longer than the
# delays of rebuilds and mails.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/upgrade-functions.sh

all=(alpha beta gamma)
declare -A next=([alpha]=beta [beta]=gamma [gamma]=alpha)
host_of=([one]=alpha [two]=beta [three]=gamma)
# A solved problem passes the timers of three hosts, which can take 50 seconds.
delay_s=60

# collect_mails HOST: its monitor runs often, and has a short delay.
collect_mails ()
{
  runs "$1" "printf '%s\n' '#!/bin/sh' 'cat >> /root/mails' > sendmail
    chmod +x sendmail
    printf '%s\n' delay=${delay_s}s full=100 sendmail=/root/sendmail \
      > /etc/duet/monitor.rc
    mkdir /etc/systemd/system/duet-monitor.timer.d
    printf '%s\n' [Timer] OnActiveSec=5s OnUnitInactiveSec=5s \
      > /etc/systemd/system/duet-monitor.timer.d/often.conf
    systemctl daemon-reload
    systemctl restart duet-monitor.timer"
}

mails ()
{
  cat "$hosts_dir"/*/home/mails 2> /dev/null || true
}

placements ()
{
  on_machine "$1" sh -c 'grep ^placement= /etc/duet/*.conf'
}

nothing_has_happened ()
{
  [ -z "$(mails)" ] || fail "$(mails)"
  placements "$1" | diff "$dir/placements" - || fail 'a copy was rebuilt'
}

build_older_packages 0.8
make_packages
make_machines "${all[@]}"
publish_for_hosts "$older/deb"
for name in "${all[@]}"; do
  runs "$name" "$(upgrading_commands 'Install with apt')"
done
succeeds alpha setup root@beta root@gamma --yes
set_in_pair alpha rebuild-after=${delay_s}s
for guest in "${!host_of[@]}"; do
  name=${host_of[$guest]}
  succeeds "$name" create "$guest" 16M --to="$name,${next[$name]}"
  start_guest "$guest" "$name"
done
all_is_well "${all[@]}"
placements alpha > "$dir/placements"
for name in "${all[@]}"; do
  collect_mails "$name"
done

echo 'The upgrade'
publish_for_hosts "$dir/duet/build/deb"
for name in "${all[@]}"; do
  upgrade_host "$name"
  all_is_well "${next[$name]}"
done
for guest in "${!host_of[@]}"; do
  stop_guest "$guest"
  start_guest "$guest" "${host_of[$guest]}"
done
nothing_has_happened alpha

for name in "${all[@]}"; do
  echo "$name restarts"
  other=${next[$name]}
  as_documented operate "$other" 'duetctl host maintenance beta' "s/beta/$name/"
  for guest in "${!host_of[@]}"; do
    [ "${host_of[$guest]}" = "$name" ] || continue
    said "^  $guest\$"
    stop_guest "$guest"
    start_guest "$guest" "$other"
  done
  shut_down "$name"
  off_s=$((delay_s + 15))
  # alpha sends the mails until its last report is 45 seconds old.
  [ "$name" != alpha ] || off_s=$((off_s + 45))
  # The last report of the other host can still be about the previous restart.
  sleep $((delay_s / 2))
  wait_for 120 "jq -e '[.report.value.copies[].alone_ms] |
    max > $off_s * 1000' $(root_of "$other")/run/duet-world.json ||
    ! sleep 2" ||
    fail "$(on_machine "$other" duetctl list)"
  give_power "$name"
  as_documented operate "$other" 'duetctl host maintenance --wait'
  nothing_has_happened "$name"
done
all_is_well "${all[@]}"
for guest in "${!host_of[@]}"; do
  stop_guest "$guest"
  cmp "$hosts_dir"/*/disk/"$guest.img"
done
nothing_has_happened alpha

echo 'Without a maintenance, these settings cause a mail and a rebuild'
shut_down beta
is_on one alpha,gamma
wait_for 60 '[ -n "$(mails)" ]'
