#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Four hosts lose their power and their network, in the middle of moves,
# rebuilds and other commands.  A client on a host that keeps its power sees no
# error and loses no write.  After each round, each volume has exactly two equal
# copies with its snapshot, and no host has a problem.  DURATION is in seconds.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

all=(alpha beta gamma delta)
RANDOM=${SEED:-1}
start_blank_hosts "${all[@]}"
succeeds alpha setup beta gamma delta --yes
set_in_pair alpha $'rebuild-after=3s\nresync-rate=6M'
for name in used idle; do
  succeeds alpha create $name 32M
  does alpha $name 'write -P 1 16M 12M'
  succeeds alpha snapshot create first $name
  does alpha $name 'write -P 2 16M 1M'
done

# choose VARIABLE EXCLUDED HOST...
choose ()
{
  local one names=()
  for one in "${@:3}"; do
    [[ $2 = *$one* ]] || names+=("$one")
  done
  printf -v "$1" %s "${names[RANDOM % ${#names[@]}]}"
}

# strike HOST
strike ()
{
  if ((RANDOM % 3 > 0)); then
    echo "  $1 loses its power"
    cut_power "$1"
    off+=("$1")
  else
    echo "  $1 loses its network"
    isolate "$1"
  fi
}

# The last steps of a move take about a second, so half of the cuts aim there.
interrupt_move ()
{
  local conf before
  choose from '' "${placed[@]}"
  choose to "${placed[*]}" "${all[@]}"
  choose victim "$guest" "${placed[@]}" "$to"
  echo "  $volume moves from $from to $to"
  conf=$(root_of "$from")/etc/duet/$volume.conf before=$(< "$conf")
  on_machine "$guest" duetctl move "$volume" --from="$from" --to="$to" &
  command=$!
  if ((RANDOM % 2)); then
    wait_for 120 "[ \"\$(< $conf)\" != \"\$before\" ]"
    moment 2000
  else
    moment 6000
  fi
  strike "$victim"
  moment 15000
}

interrupt_rebuild ()
{
  choose victim "$guest" "${placed[@]}"
  choose from "$victim" "${placed[@]}"
  strike "$victim"
  wait_for 120 "[[ \$(hosts_of $from $volume) != *$victim* ]]" ||
    fail "no rebuild: $(on_machine "$from" duetctl list)"
  IFS=, read -r -a placed < <(hosts_of "$from" "$volume")
  echo "  $volume is rebuilt: ${placed[*]}"
  choose victim "$guest" "${placed[@]}"
  moment 4000
  ((RANDOM % 4 == 0)) || strike "$victim"
  moment 5000
}

interrupt_commands ()
{
  choose from '' "${all[@]}"
  choose victim "$guest" "${all[@]}"
  echo "  $from creates, renames and deletes"
  on_machine "$from" sh -c 'duetctl create new 8M --timeout=20 &&
    duetctl rename new other && duetctl delete other --data --yes' &
  command=$!
  moment 8000
  strike "$victim"
  moment 10000
}

check_round ()
{
  local name files
  all_is_well "${all[@]}"
  for name in new other; do
    duetctl_at "$guest" delete $name --data --yes || said 'no such volume'
  done
  wait_written 20 120
  stop_writer
  for name in used idle; do
    does "$guest" $name 'read -P 2 16M 1M'
    succeeds "$guest" verify $name
    qemu-io -r -f raw -c 'read -q -P 1 16M 12M' \
      "$(uri "$guest" $name | sed 's,///,&snapshot/first,')"
  done
  files=$(for name in "${all[@]}"; do files_of "$name"; done)
  [ "$(wc -w <<< "$files")" = 12 ] || fail "not two copies each: $files"
}

guest='' from='' to='' victim=''
for ((round = 1; SECONDS < ${DURATION:-600}; round++)); do
  choose guest '' "${all[@]}"
  choose volume '' used used used idle
  IFS=, read -r -a placed < <(hosts_of "$guest" "${volume:?}")
  echo "Round $round at $SECONDS s: guest on $guest, $volume on ${placed[*]}"
  # A proxy cannot see the end of a process outside its host.
  start_writer "$(uri "$guest" used)" area=12582912 rate=50 patience=600 \
    disconnect=1
  wait_written 5
  off=() command=''
  case $((RANDOM % 6)) in
    0) interrupt_commands ;;
    1 | 2) interrupt_rebuild ;;
    *) interrupt_move ;;
  esac
  repair_network
  for name in "${off[@]}"; do
    give_power "$name"
  done
  [ -z "$command" ] || wait_for 300 "! is_alive $command"
  check_round
done
