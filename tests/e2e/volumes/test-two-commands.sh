#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Both hosts begin a change of the pair at the same moment.  Each command gets
# the lock of its own host, and finds the other one taken.  Both must end.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

declare -A lock=() command=()

start_hosts peer-via=ssh
duetctl_at alpha create disk 4M || fail "$(cat "$dir/says")"
for name in alpha beta; do
  exec {file}>> "$(root_of $name)/run/duetctl-pair.lock"
  lock[$name]=$file
  flock "$file"
  on_machine $name timeout 90 duetctl apply --yes > "$dir/$name.out" 2>&1 &
  command[$name]=$!
  wait_grep 'waiting for another command' "$dir/$name.out" ||
    fail "$(cat "$dir/$name.out")"
done
flock --unlock "${lock[alpha]}"
flock --unlock "${lock[beta]}"
for name in alpha beta; do
  wait "${command[$name]}" || fail "$name: status $?: $(cat "$dir/$name.out")"
done
