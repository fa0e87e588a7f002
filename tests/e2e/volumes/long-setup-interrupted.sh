#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl setup" is killed at a random moment, or hosts lose their power.  The
# same command then gives a working pair, which survives a power cut at once.
# SEED repeats the choices, and ROUNDS sets their number.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh

RANDOM=${SEED:=$SRANDOM}
echo "SEED=$SEED"
faults=(kill 'alpha beta' kill beta alpha)

set_up ()
{
  duetctl_at alpha setup beta --yes || fail "$(cat "$dir/says")"
}

power_cycle ()
{
  local name
  cut_power "$@"
  for name; do
    give_power "$name"
  done
}

# interrupt FAULT MS
interrupt ()
{
  on_machine alpha systemd-run --quiet --collect --unit=setup \
    -p KillMode=process -p KillSignal=SIGKILL duetctl setup beta --yes
  sleep "$2e-3"
  # shellcheck disable=SC2086 # a list of hosts
  [ "$1" = kill ] || power_cycle $1
  on_machine alpha systemctl stop setup 2> /dev/null || echo 'it has ended'
}

check_pair ()
{
  local file
  power_cycle alpha beta
  diff "$dir/pair.conf" "$(root_of alpha)/etc/duet/pair.conf"
  for file in pair.{conf,psk,nbd.psk}; do
    cmp {"$(root_of alpha)","$(root_of beta)"}"/etc/duet/$file"
  done
  on_machine beta systemctl is-active duet-monitor.timer
  on_machine beta duetctl create vm 16M
  on_machine alpha duetctl wait insync vm --timeout=60
  on_machine alpha duetctl delete vm --yes --data
  no_trace_of vm
}

remove_pair ()
{
  rm -f {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.*
  reset_logins
}

make_packages
start_new_hosts alpha beta
on_machine alpha bash -c 'dpkg -i build/deb/*.deb'

# The installation takes most of the time.  Half of the rounds leave it out, so
# that faults hit the other steps too.
for has_duet in 0 1; do
  remove_pair
  start_ms=$(now_ms)
  set_up
  duration_ms[has_duet]=$(($(now_ms) - start_ms))
done
cp "$(root_of alpha)/etc/duet/pair.conf" "$dir"

for ((round = 0; round < ${ROUNDS:-10}; round++)); do
  has_duet=$((round % 2)) fault=${faults[round % ${#faults[@]}]}
  delay_ms=$((duration_ms[has_duet] * RANDOM / 32768))
  echo "--- $fault after $delay_ms of ${duration_ms[has_duet]} ms"
  ((has_duet)) || reinstall beta
  remove_pair
  interrupt "$fault" $delay_ms
  set_up
  check_pair
done
