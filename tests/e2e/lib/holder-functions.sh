# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# holder-functions.sh: two hosts and a volume with clients=one, which only one
# host may use at a time.  Sourced after functions.sh.

. tests/e2e/lib/hosts-functions.sh

# wait_healthy: waits until both nodes are connected and in sync.
wait_healthy ()
{
  local name
  for name in alpha beta; do
    # Retry, because the node may still be starting.
    wait_for 60 'on_machine "$name" duetctl wait insync vm --timeout 60' ||
      fail "$name: $(on_machine "$name" duetctl status vm)"
  done
}

# holder_is HOST: waits until both nodes report HOST as the holder.
holder_is ()
{
  local name wanted=$1
  for name in alpha beta; do
    wait_for 20 '[ "$(on_machine "$name" duetctl status vm --json |
                      jq -r .holder.host)" = "$wanted" ]' ||
      fail "$name: $(on_machine "$name" duetctl list)"
  done
}

# same_data: checks that both copies are equal.  No client may be writing.
same_data ()
{
  same_images "$hosts_dir"/{alpha,beta}/disk/vm.img ||
    fail 'the data files differ'
}

# cut_cable, join_cable: break and restore the network between the hosts.
cut_cable () { ip -n "$net-alpha" link set dev eth0 down; }
join_cable () { ip -n "$net-alpha" link set dev eth0 up; }

# signal_host NAME SIGNAL: sends SIGNAL to all processes of the host NAME.
signal_host ()
{
  local process space
  space=$(readlink "/proc/${init[$1]}/ns/pid")
  for process in /proc/[0-9]*; do
    [ "$(readlink "$process/ns/pid" 2> /dev/null)" != "$space" ] ||
      kill "-$2" "${process#/proc/}" 2> /dev/null || :
  done
}
