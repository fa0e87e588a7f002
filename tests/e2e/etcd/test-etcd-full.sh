#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An etcd that has used up its space quota answers reads and refuses writes, so
# neither node could take over.  Both nodes report that before a node dies, and
# report when there is room again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

export ETCD_QUOTA_BACKEND_BYTES=400000
make_network 1
start_etcd
start_host_node a insecure=yes clients=one
start_host_node b insecure=yes clients=one
wait_insync

has_writable ()
{
  local node
  for node in a b; do
    wait_for 20 "[ \"\$(node_status $node .arbiter.writable)\" = $1 ]" ||
      fail "$node: not $1: $(node_status $node .arbiter)"
  done
}

has_writable true
[ "$(node_status a '.warnings - [.warnings[] | select(test("needs no key"))] |
                    length')" = 0 ] ||
  fail "unexpected warning: $(node_status a .warnings)"

junk=$(head -c 30000 /dev/zero | tr '\0' x)
fill ()
{
  ! ask_member e1 put "junk$((++count))" "$junk"
}
count=0
wait_for 20 fill || fail 'etcd does not get full'
has_writable false
for node in a b; do
  node_status $node '.warnings[]' | grep -q 'etcd refuses writes.*exceeded' ||
    fail "$node does not warn: $(node_status $node .warnings)"
  [ "$(node_status $node .arbiter.reached)" = true ]
  ctl $node status
  grep -q '^arbiter *etcd, answers reads, but refuses writes' "$dir/says" ||
    fail "$(cat "$dir/says")"
  wait_grep 'duet: etcd refuses writes' "$dir/$node.log" || fail 'no log line'
done

# As docs/problems.md says.
ask_member e1 del junk --prefix
within e1 env "ETCDCTL_ENDPOINTS=http://${address[e1]}:2379" bash -e -c \
  "$(sed -n '/export ETCDCTL_API/,/^$/p' docs/problems.md)"
has_writable true
wait_for 5 "grep -q 'duet: etcd accepts writes again' '$dir/a.log'"
