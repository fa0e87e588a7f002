#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With clients=one, an attached device does not resend a write over data that
# another host has written in the meantime.  The device gets I/O errors until it
# is attached again.  This also holds after its proxy and its attach process
# were killed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
. tests/e2e/lib/attach-functions.sh

start_nodes clients=one
start_proxy state="$dir/alpha.state" "$(http_of proxy)"
start_attachment
ask_kernel 'write 0 a'
await 'write 0 a'

# The proxy is killed while the nodes have a write that it has not answered.
kill_node a STOP
kill_node b STOP
ask_kernel 'write 0 b'
wait_for 20 '[ "$(http_get proxy status.json | jq .unanswered)" = 1 ]'
kill_nbdkit proxy
kill_node a CONT
kill_node b CONT
start_proxy_to beta "$(proxied_uri a)" "$(proxied_uri b)" -- \
  state="$dir/beta.state"
send_claim "$(proxy_uri_of beta)" take > /dev/null
nbdsh "$(proxy_uri_of beta)" 'h.pwrite(b"X" * 4096, 0)'

# The kernel resends the write.
start_proxy state="$dir/alpha.state"
await 'disk: /dev/nbd1 is connected again after .* s'
ask_kernel resend
await 'write 0 failed: 5'

kill_attachment
kill_nbdkit proxy
start_proxy state="$dir/alpha.state"
start_attachment
ask_kernel 'write 0 c'
await 'write 0 failed: 5'
nbdsh "$(proxy_uri_of beta)" 'assert h.pread(4096, 0) == b"X" * 4096'

ask_kernel detach
wait_for 20 '! is_alive "$attachment"' ||
  fail 'the attach process does not exit'
start_attachment
ask_kernel 'write 0 d'
await 'write 0 d'
nbdsh "$(proxy_uri_of beta)" 'assert h.pread(4096, 0) == b"d" * 4096'
