#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Five hosts lose the first three members of etcd, one after the other.  The
# cluster replaces them without a command, and no node restarts for that.
# The clients on the other hosts see no error.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# has_members NAMES: waits until delta and epsilon know exactly these members.
has_members ()
{
  local name
  for name in delta epsilon; do
    wait_for 90 "[ \$(members_of $name) = $1 ] || ! sleep 2" ||
      fail "$name has $(members_of $name): $(on_machine $name duetctl list)"
  done
}

node_of_kept ()
{
  on_machine epsilon systemctl show -P MainPID duet@kept
}

start_blank_hosts alpha beta gamma delta epsilon
succeeds alpha setup root@beta root@gamma root@delta root@epsilon --yes
set_in_pair alpha rebuild-after=5s
succeeds alpha create used 64M --to=beta,delta
succeeds alpha create kept 8M --to=gamma,epsilon
start_paced_writer "$(uri epsilon used)"
"$BUILD/bench/load" "$(uri delta kept)" seconds=3600 every=20000 &
second_writer=$!
tracked+=("$second_writer")
has_members alpha,beta,gamma
node=$(node_of_kept)

echo 'The first member dies'
cut_power alpha
has_members beta,gamma,delta
wait_written 100

echo 'The second member dies'
cut_power beta
wait_written 100
has_members gamma,delta,epsilon

echo 'The last member that pair.conf lists dies'
[ "$(node_of_kept)" = "$node" ] || fail 'a node has restarted'
cut_power gamma
await epsilon kept '.state == "solo" and .serving'
wait_written 100
is_alive "$second_writer" || fail 'the client of kept has ended'

echo 'The first host returns, and knows none of the members'
give_power alpha
wait_for 90 '[ "$(members_of alpha)" = alpha,delta,epsilon ] || ! sleep 2' ||
  fail "alpha has $(members_of alpha)"
kill "$second_writer"
wait "$second_writer"
stop_writer
