#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two weeks of scheduled snapshots and backups in a cluster, with a fast clock.
# A host dies, a copy moves, a volume gets another name, and the share is full
# or missing.  Exactly the expected snapshots and backups remain, and a new pair
# restores them.  With LONG=yes, there are twenty volumes.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
require_command faketime

cluster=(alpha beta gamma) up=(alpha beta gamma)
volumes=(vm-100-disk-0 vm-100-disk-1 old)
[ -z "${LONG:-}" ] || volumes+=(data{1..17})
# A week begins on a Thursday, like the Unix time.
start_s=$((($(date +%s) / 604800 + 2) * 604800 + 7200))

# mount_share HOST: all hosts see the same file system.
mount_share ()
{
  on_machine "$1" mkdir -p /mnt/backup
  tests/e2e/lib/share-mount.py "$dir/share" "${init[$1]}" /mnt/backup
}

# The units keep the real time.  The commands of the test, and the calls between
# the hosts, find this program first.  set_day DAY 0 also advances the uptime.
set_day ()
{
  local name
  for name in "${up[@]}"; do
    install /dev/stdin "$(root_of "$name")/usr/local/bin/duetctl" << END
#!/bin/sh
NO_FAKE_STAT=1 FAKETIME_DONT_FAKE_MONOTONIC=${2:-1} exec faketime -f \
  +$((start_s + $1 * 86400 - $(date +%s))) /usr/bin/duetctl "\$@"
END
  done
}

real ()
{
  on_machine "$1" /usr/bin/duetctl "${@:2}" > "$dir/says" 2>&1 ||
    fail "${*:2}: $(cat "$dir/says")"
}

# run_day DAY: each volume gets other data.  All hosts run both schedules at
# once.
run_day ()
{
  local i name runs=() write
  set_day "$1"
  for i in "${!volumes[@]}"; do
    write="write -P $((i * 11 + $1 + 1)) $(($1 % 5 * 50))k 70k"
    does alpha "${volumes[i]}" "$write" > /dev/null
    truncate -s 1M "$dir/$i.raw"
    qemu-io -f raw -c "$write" "$dir/$i.raw" > /dev/null
    cp "$dir/$i.raw" "$dir/$i-$1.raw"
  done
  for name in "${up[@]}"; do
    on_machine "$name" sh -c '/usr/local/bin/duetctl snapshot --scheduled
      /usr/local/bin/duetctl backup --scheduled; true' &
    runs+=($!)
  done
  wait "${runs[@]}"
}

# has_problem HOST KIND PATTERN [PROGRAM]
has_problem ()
{
  on_machine "$1" "${4:-/usr/bin/duetctl}" health --json > "$dir/says" || true
  jq -r --arg kind "$2" '.problems[] | select(.kind == $kind).text' \
    "$dir/says" | grep -q "$3"
}

# days: prints the days of the times in its input.
days ()
{
  date -f - +%s | awk -v start=$start_s '{ print int(($1 - start) / 86400) }' |
    paste -sd ' '
}

# snapshots_of VOLUME: prints the times of its scheduled snapshots.
snapshots_of ()
{
  real alpha snapshot list "$1" --json
  jq -r '.snapshots[].name' "$dir/says" | sed -n 's/^scheduled\.//p'
}

backups_of ()
{
  real delta restore "$1" --json --from=/mnt/backup
  jq -r '.[].backup' "$dir/says" | sed 's/.*@//'
}

start_blank_hosts alpha beta gamma delta epsilon
mkdir "$dir/share"
mount -t tmpfs -o size=400M tmpfs "$dir/share"
at_exit "umount '$dir/share'"
succeeds alpha setup beta gamma --yes
succeeds alpha create vm-100-disk-0 1M --to=alpha,beta
succeeds alpha create vm-100-disk-1 1M --to=gamma,beta
succeeds gamma switchover vm-100-disk-1 --to=this
succeeds alpha create old 1M --to=alpha,beta
succeeds alpha snapshot create mine old

echo 'The timers need no command, and a missing share is a problem'
succeeds alpha set old snapshots=daily=1 --yes
succeeds alpha set old backups=daily=1 --yes
as_documented operate alpha 'duetctl set backup-folder=/mnt/backup --yes'
for name in alpha beta; do
  on_machine $name systemctl is-active duet-{snapshots,backups}.timer
  on_machine $name systemctl start duet-{snapshots,backups}.service
done
wait_for 20 'has_problem alpha "backup failed" "cannot be opened" || ! sleep 2'
for name in "${cluster[@]}"; do
  on_machine "$name" systemctl mask --now duet-{snapshots,backups}.timer
  sync_disks "$name"
done
succeeds alpha snapshot delete "scheduled.$(snapshots_of old)" old
succeeds alpha set old snapshots= --yes
succeeds alpha set old backups= --yes
as_documented operate alpha 'duetctl set snapshots=hourly=24,daily=14 --yes' \
  's/hourly=24,daily=14/daily=3,weekly=2/'
as_documented operate alpha 'duetctl set backups=daily=14,weekly=8 --yes' \
  's/daily=14,weekly=8/daily=3,weekly=2/'
for name in "${volumes[@]:3}"; do
  succeeds alpha create "$name" 1M
done
on_machine alpha mkdir -p /mnt/backup
on_machine alpha duetctl backup --scheduled || true
has_problem alpha 'backup failed' "is on the system's disk" ||
  fail "$(cat "$dir/says")"
[ -z "$(on_machine alpha ls /mnt/backup)" ] || fail 'it has written there'
for name in "${cluster[@]}" delta; do
  mount_share "$name"
done

for day in {0..13}; do
  echo "Day $day"
  case $day in
    2) real alpha move old --from=beta --to=gamma ;;
    4) cut_power gamma
       up=(alpha beta) ;;
    8) give_power gamma
       mount_share gamma
       up=("${cluster[@]}")
       for name in "${volumes[@]}"; do
         real alpha wait insync "$name" --snapshots --timeout=120
       done ;;
    9) cat /dev/zero > "$dir/share/filler" || true ;;
    10) has_problem alpha 'backup failed' 'is full\|No space' ||
          fail "$(cat "$dir/says")"
        rm "$dir/share/filler" ;;
    11) ! has_problem alpha 'backup failed' 'is full.*vm-100-disk-0' ||
          fail "$(cat "$dir/says")"
        wait_for 30 'on_machine alpha /usr/bin/duetctl rename old new'
        volumes[2]=new ;;
    12) real gamma switchover vm-100-disk-1 --to=this
        rm "$(root_of alpha)/usr/local/bin/duetctl"
        real alpha set backup-folder=alpha:/mnt/backup --yes
        on_machine beta umount /mnt/backup
        on_machine gamma umount /mnt/backup ;;
  esac
  run_day "$day"
done
# Another host may have made a snapshot after this one had deleted the old ones.
for name in "${cluster[@]}"; do
  on_machine "$name" duetctl snapshot --scheduled
done

echo 'A schedule that has not run is late'
fake=/usr/local/bin/duetctl
set_day 13 0
! has_problem alpha 'schedule is late' . $fake || fail "$(cat "$dir/says")"
set_day 15 0
has_problem alpha 'schedule is late' 'vm-100-disk-0.*duet-snapshots.timer' \
  $fake || fail "$(cat "$dir/says")"
has_problem alpha 'schedule is late' 'vm-100-disk-0.*duet-backups.timer' \
  $fake || fail "$(cat "$dir/says")"

for name in "${volumes[@]}"; do
  [ "$(snapshots_of "$name" | days)" = '0 7 11 12 13' ] ||
    fail "$name: $(cat "$dir/says")"
  # The increments 8 and 10 have expired, but the later ones need them.
  [ "$(backups_of "$name" | days)" = '0 7 8 10 11 12 13' ] ||
    fail "$name: $(cat "$dir/says")"
done
[ "$(snapshots_of vm-100-disk-0)" = "$(snapshots_of vm-100-disk-1)" ] &&
  [ "$(backups_of vm-100-disk-0)" = "$(backups_of vm-100-disk-1)" ] ||
  fail 'the disks of a guest were not taken together'
real alpha snapshot list new
said ' mine$'

echo 'A new pair restores each backup'
cut_power "${cluster[@]}"
succeeds delta setup epsilon --yes
for i in "${!volumes[@]}"; do
  for time in $(backups_of "${volumes[i]}"); do
    day=$(days <<< "$time")
    [[ -n ${LONG:-} || $i = 2 ]] || continue
    succeeds delta restore "${volumes[i]}@$time" restored --from=/mnt/backup
    qemu-img compare -q "$dir/$i-$day.raw" "$(uri delta restored)" ||
      fail "${volumes[i]} of day $day has other data"
    succeeds delta delete restored --data --force --yes
  done
done
succeeds delta restore vm-100-disk-1 vm-100-disk-1 --from=/mnt/backup
qemu-img compare "$dir/1-13.raw" "$(uri epsilon vm-100-disk-1)"
refused_at 1 'overwrites no volume' delta restore new vm-100-disk-1 \
  --from=/mnt/backup

echo 'The schedule of a pair continues after a blackout, without any client'
for name in delta epsilon; do
  on_machine $name systemctl mask --now duet-snapshots.timer
  sync_disks $name
done
succeeds delta set snapshots=daily=2 --yes
succeeds delta set vm-100-disk-1 snapshots=none --yes
succeeds delta create idle 1M
cut_power delta epsilon
give_power delta
give_power epsilon
succeeds delta wait insync idle --timeout=60
for name in delta epsilon; do
  succeeds $name snapshot --scheduled
done
succeeds delta snapshot list idle
said ' scheduled\.'
succeeds delta snapshot list vm-100-disk-1
! grep scheduled "$dir/says" || fail 'snapshots=none is ignored'
