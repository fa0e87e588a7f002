#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl create and delete are interrupted at random moments: by ctrl-C, by
# SIGKILL, by a network failure, or by a power cut of a host.  Repeating the
# command on either host finishes the operation.  Afterwards both hosts have the
# volume, or neither has any of its files.
#
# Set ROUNDS=200 for more rounds, or SEED=1 to repeat a particular run.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

rounds=${ROUNDS:-$(short_or_long 2 8)}
seed=${SEED:-$RANDOM}
echo "SEED=$seed"
RANDOM=$seed

start_hosts
truncate -s 8M "$dir/disk.raw"
head -c 3000000 /dev/urandom | dd of="$dir/disk.raw" conv=notrunc status=none
for name in alpha beta; do
  cp "$dir/disk.raw" "$(root_of $name)/root/"
  sync_disks $name
done

other_of () { case $1 in alpha) echo beta ;; beta) echo alpha ;; esac; }

# begin NAME ARGUMENT...: starts duetctl on the host NAME, in the background.
# Its PID is in /run/command on that host.
begin ()
{
  on_machine "$1" bash -c 'echo $$ > /run/command; exec duetctl "$@"' - \
    "${@:2}" > "$dir/begun" 2>&1 &
  background=$!
  tracked+=("$background")
}

signal_command ()
{
  on_machine "$1" bash -c "kill -$2 \$(cat /run/command)" 2> /dev/null || true
}

power_back ()
{
  give_power "$1"
}

# interrupt HOW NAME: interrupts the command that runs on the host NAME.
interrupt ()
{
  local at=$2 other
  other=$(other_of "$at")
  case $1 in
    ctrl-c) signal_command "$at" INT ;;
    kill) signal_command "$at" KILL ;;
    power) cut_power "$at" ;;
    other-power) cut_power "$other" ;;
    cable) ip -n "$net-$other" link set dev eth0 down ;;
  esac
  case $1 in
    other-power | cable) signal_command "$at" KILL ;;
  esac
  wait "$background" || true
  case $1 in
    power) power_back "$at" ;;
    other-power) power_back "$other" ;;
    cable) ip -n "$net-$other" link set dev eth0 up ;;
  esac
}

has_volume ()
{
  on_machine "$1" duetctl status vm --json > "$dir/status" 2> /dev/null &&
    grep -qE '"state": "(primary|backup)"' "$dir/status" &&
    grep -q '"connected": true' "$dir/status"
}

same_state ()
{
  case $1 in
    create)
      wait_for 30 'has_volume alpha && has_volume beta' || return 1
      cmp {"$(root_of alpha)","$(root_of beta)"}/etc/duet/vm.conf || return 1
      [ ${#from[@]} -eq 0 ] || for name in alpha beta; do
        cmp -n 8M "$(root_of "$name")/var/lib/duet/vm.img" "$dir/disk.raw" ||
          return 1
      done
      [ -z "$(traces_of vm | grep -E 'creating|deleting')" ]
      ;;
    delete) [ -z "$(traces_of vm)" ] ;;
  esac
}

# If systemd does not answer, the volume's files stay until it does.
duetctl_at alpha create vm 16M --peer-via=ssh || fail "$(cat "$dir/says")"
on_machine alpha sh -c 'mkdir /tmp/bin && ln -s /bin/false /tmp/bin/systemctl'
for words in 'rename vm other' 'delete vm --data --yes'; do
  ! on_machine alpha sh -c "PATH=/tmp/bin:\$PATH duetctl $words" \
    > "$dir/says" 2>&1 || fail "$words has succeeded"
  grep -q 'did not stop the node' "$dir/says" || fail "$(cat "$dir/says")"
  on_machine alpha test -e /var/lib/duet/vm.img || fail "$words: no data file"
done
duetctl_at alpha delete vm --data --yes --peer-via=ssh ||
  fail "$(cat "$dir/says")"
same_state delete || fail "$(traces_of vm)"

hows=(ctrl-c kill power other-power cable)
from=()
there=no
for round in $(seq "$rounds"); do
  # The rounds alternate between create and delete.
  if [ $there = no ]; then
    what=create
    from=()
    [ $((RANDOM % 2)) -eq 0 ] || from=(--from=/root/disk.raw)
    command=(create vm 16M "${from[@]}" --peer-via=ssh)
  else
    what=delete
    command=(delete vm --data --yes --peer-via=ssh)
  fi
  at=alpha
  [ $((RANDOM % 2)) -eq 0 ] || at=beta
  how=${hows[RANDOM % ${#hows[@]}]}
  after=$((RANDOM % 2500))
  again=alpha
  [ $((RANDOM % 2)) -eq 0 ] || again=beta
  echo "round $round: $what at $at, $how after $after ms, again at $again"
  begin "$at" "${command[@]}"
  sleep "$(printf '%d.%03d' $((after / 1000)) $((after % 1000)))"
  interrupt "$how" "$at"
  status=0
  start_ms=$(now_ms)
  duetctl_at "$again" "${command[@]}" || status=$?
  echo "  $(($(now_ms) - start_ms)) ms for the repeated command"
  # The repeated command may fail only if the first one had already finished.
  if [ $status -ne 0 ]; then
    case $what in
      create) grep -q 'there is a volume of this name' "$dir/says" ;;
      delete) grep -q 'there is no such volume' "$dir/says" ;;
    esac || fail "round $round: status $status: $(cat "$dir/begun" "$dir/says")"
  fi
  same_state $what ||
    fail "round $round: $(traces_of vm; cat "$dir/begun" "$dir/says"
      for name in alpha beta; do
        on_machine "$name" duetctl dump-meta /var/lib/duet/vm.img.duet
      done 2>&1)"
  there=$([ $what = create ] && echo yes || echo no)
done
