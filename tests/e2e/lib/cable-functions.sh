# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# cable-functions.sh: two network namespaces that a veth pair connects, like two
# machines with a cable.  Sourced after functions.sh.

end_namespaces ()
{
  local name
  for name; do
    ip netns del "$name" 2> /dev/null || true
  done
}

# lay_cable FIRST SECOND: creates network namespaces with these names.  Each has
# an interface "veth", with the addresses 10.9.0.1 and 10.9.0.2.
lay_cable ()
{
  local name
  require_root
  require_command ip
  ip netns add "$1" 2> /dev/null || skip 'no network namespaces here'
  at_exit "end_namespaces $1 $2"
  ip netns add "$2"
  ip -n "$1" link add veth type veth peer name veth netns "$2" ||
    skip 'no veth here'
  ip -n "$1" addr add 10.9.0.1/24 dev veth
  ip -n "$2" addr add 10.9.0.2/24 dev veth
  for name; do
    ip -n "$name" link set lo up
    ip -n "$name" link set veth up
  done
}
