#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes can be given by host name.  A node starts while its peer's name does not
# resolve, and reports that.  The link and the proxy skip unreachable addresses.
# The proxy may know both nodes by a single name.  A node reports a name that
# resolves to a loopback address, and a port that belongs to another program.
# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

[ "$SAN" != thread ] ||
  skip 'the C library resolves names in a thread of its own'

# says NAME TEXT: waits until the reason in the node's status contains TEXT.
says ()
{
  wait_for 10 "node_status $1 .reason | grep -qF '$2'" ||
    fail "$1 says: $(node_status "$1" .reason)"
}

# Packets to 2001:db8::a and ::b are dropped.  The resolver lists these
# addresses first.
ip link add dead0 type veth peer name dead1 || skip 'no veth here'
ip link set dead0 up
ip link set dead1 up
ip addr add 192.0.2.1/24 dev dead0
ip addr add 192.0.2.2/24 dev dead0
ip -6 addr add 2001:db8::1/64 dev dead0 nodad || skip 'no IPv6 here'
for gone in 2001:db8::a 2001:db8::b; do
  ip neigh add $gone lladdr 02:00:00:00:00:99 dev dead0 nud permanent
done
no_name_server
own_names '2001:db8::b beta' '192.0.2.2 beta'
names=('2001:db8::a alpha' '192.0.2.1 alpha'
       '2001:db8::b beta' '192.0.2.2 beta')
a=(listen="192.0.2.1:${link_port[a]}" peer="beta:${link_port[b]}")
b=(listen="192.0.2.2:${link_port[b]}" peer="alpha:${link_port[a]}")

# b starts although it cannot resolve alpha.
start_node b --ip-addr=0.0.0.0 insecure=yes "${b[@]}"
says b "no link with alpha:${link_port[a]}: "
start_node a --ip-addr=0.0.0.0 insecure=yes "${a[@]}"
wait_insync
kill_node a
own_names "${names[@]}"

# The nodes connect by the working addresses.  The proxy finds those too.
start_node a --ip-addr=0.0.0.0 insecure=yes "${a[@]}"
wait_insync
start_proxy_to proxy "nbd://alpha:${nbd_port[a]}" "nbd://beta:${nbd_port[b]}"
nbdsh "$proxy_uri" 'h.pwrite (b"names" * 1000, 5)'
wait_primary
own_names # the names no longer resolve; a failover must still work
kill_node "$first"
nbdsh "$proxy_uri" 'assert h.pread (5000, 5) == b"names" * 1000'
[ "$(primary)" = "$second" ] || fail "$second does not serve"
says "$second" 'Connection refused'
stop_nbdkit proxy
stop_node "$second"

# Both nodes have one name, and the first address is the backup's.
own_names "${names[@]}" '192.0.2.1 pair' '192.0.2.2 pair'
port=${nbd_port[a]}
start_node a --ip-addr=192.0.2.1 insecure=yes "${a[@]}"
start_node b --ip-addr=192.0.2.2 "-p$port" insecure=yes "${b[@]}"
wait_insync
wait_for 20 'ctl b switchover --to=this' || fail "$(cat "$dir/says")"
wait_state b primary
start_proxy_to proxy "nbd://pair:$port"
nbdsh "$proxy_uri" 'assert h.pread (5000, 5) == b"names" * 1000'
[ "$(primary)" = b ] || fail 'the proxy made the backup take over'
kill_node b
nbdsh "$proxy_uri" 'assert h.pread (5000, 5) == b"names" * 1000'
stop_nbdkit proxy
stop_node a

# Debian's installer maps the machine's own name to 127.0.1.1.
own_names '127.0.1.1 alpha' '192.0.2.2 beta'
start_node a insecure=yes listen="alpha:${link_port[a]}" \
  peer="beta:${link_port[b]}"
says a 'listen= is a loopback address here'
stop_node a
own_names '127.0.1.1 beta'
start_node a insecure=yes "${a[@]}"
says a 'peer= is a loopback address here'
stop_node a

# peer= has the peer's NBD port instead of its link port.
own_names '192.0.2.2 beta'
start_node b --ip-addr=0.0.0.0 insecure=yes "${b[@]}"
start_node a insecure=yes "${a[0]}" peer="beta:${nbd_port[b]}"
says a 'another program answers there'
