# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# upgrade-functions.sh: hosts are upgraded with apt while their guests write.
# Sourced after functions.sh.

. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/release-functions.sh
. tests/e2e/lib/repository-functions.sh

all=() # the hosts
# A guest has the name of its volume.
declare -A host_of=() guest_pid=()

# runs HOST COMMANDS
runs ()
{
  on_machine "$1" bash -e -c "$2" > "$dir/says" 2>&1 ||
    fail "$1: $2: $(cat "$dir/says")"
}

publish_for_hosts ()
{
  local name
  publish PACKAGES="$suite=$1" || fail "$(cat "$dir/says")"
  for name in "${all[@]}"; do
    upload "$name"
  done
}

# start_old_hosts HOST...: they get the repository with 0.8.
start_old_hosts ()
{
  local name
  all=("$@")
  publish_for_hosts "$older/deb"
  for name; do
    runs "$name" "$(upgrading_commands 'Install with apt')"
    runs "$name" 'duetctl --version'
    said ' 0\.8\.0+'
  done
}

guest_progresses ()
{
  local count="$BUILD/tests/tool-writer count $dir/$1.state" goal
  wait_for 30 "$count"
  goal=$(($($count) + 20))
  wait_for 60 "[ \$($count) -ge $goal ] || ! is_alive ${guest_pid[$1]}"
  is_alive "${guest_pid[$1]}" || fail "$1: $(cat "$dir/$1.log")"
}

# start_guest GUEST HOST: the proxy must see its process id, to tell it from a
# guest that has lost the volume.
start_guest ()
{
  host_of[$1]=$2
  nsenter --target "${init[$2]}" --pid \
    "$BUILD/tests/tool-writer" run "$(uri "$2" "$1")" "$dir/$1.state" \
    area=$((4 << 20)) max=16384 connections=1 depth=1 rate=30 patience=120 \
    > "$dir/$1.log" 2>&1 &
  guest_pid[$1]=$!
  tracked+=("$!")
  guest_progresses "$1"
}

# The guest verifies all its data.  Prints its longest pause.
stop_guest ()
{
  guest_progresses "$1"
  kill -TERM "$(pgrep -P "${guest_pid[$1]}")"
  wait "${guest_pid[$1]}" || fail "$1: $(cat "$dir/$1.log")"
  echo "$1 on ${host_of[$1]}: $(tail -n 1 "$dir/$1.log")"
}

# upgrade_host HOST: runs the commands of the manual.
upgrade_host ()
{
  runs "$1" "$(upgrading_commands 'Upgrade the hosts')"
  runs "$1" 'for node in /run/duet/*/; do
    duetctl status --json "$(basename "$node")" | jq -r .version; done'
  [ "$(sort -u "$dir/says")" = "$(cat "$dir/duet/version")" ] ||
    fail "the nodes of $1 run $(cat "$dir/says")"
}
