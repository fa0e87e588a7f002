#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The connections of a session die without a word, while new ones work: the
# proxy leaves them and opens a new session at the same node, with a request
# under way and without.
#
#   client -- unix socket -- proxy [namespace: 10.9.0.2, later .3, .4]
#                              |  veth; what goes to an old address is lost
#                            a, b [namespace: 10.9.0.1]
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/cable-functions.sh

far=duet-far-$$
side=duet-proxy-$$

# within NAMESPACE COMMAND...: what COMMAND starts as a server runs there.
within ()
{
  local run_in=(ip netns exec "$1")
  shift
  "$@"
}

# move N: the proxy's side has the address 10.9.0.N and no other.
move ()
{
  ip -n $side addr flush dev veth
  ip -n $side addr add 10.9.0.$1/24 dev veth
}

lay_cable $far $side

within $far start_node a --ip-addr=0.0.0.0 insecure=yes
within $far start_node b --ip-addr=0.0.0.0 insecure=yes
wait_insync
within $side start_proxy_to proxy "nbd://10.9.0.1:${nbd_port[a]}" \
  "nbd://10.9.0.1:${nbd_port[b]}" -- timeout=500

# The client stays connected, and does what is next when there is a file for it.
nbdsh "$proxy_uri" "
def wait_for (step):
    open (f'$dir/before-{step}', 'w').close ()
    while not os.path.exists (f'$dir/{step}'):
        time.sleep (0.02)
h.pwrite (b'1' * 4096, 0)
wait_for ('write')
h.pwrite (b'2' * 4096, 0)
assert h.pread (4096, 0) == b'2' * 4096
wait_for ('read')
assert h.pread (4096, 0) == b'2' * 4096" &
client=$!
tracked+=("$client")
wait_for 20 "[ -e '$dir/before-write' ]" || fail 'the client is not served'
[ "$(node_state a)" = primary ] || fail "a is $(node_state a)"

# A request is sent into the void.
move 3
touch "$dir/write"
wait_for 20 "[ -e '$dir/before-read' ]" || fail 'the request is not repeated'

# Nothing is under way: the loss is seen all the same.
lost=$(grep -c 'lost: ' "$dir/proxy.log")
move 4
wait_for 20 "[ \$(grep -c 'lost: ' '$dir/proxy.log') -gt $lost ]" ||
  fail 'an idle session is not missed'
touch "$dir/read"
wait "$client"
[ "$(node_state a)" = primary ] || fail 'the role has moved'
is_insync a || fail "a is $(node_state a)"
