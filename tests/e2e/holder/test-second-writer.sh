#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With clients=one, a running writer keeps its volume against each other
# program: on its own host and on another, with a proxy and without.  The
# refused ones can still read.  They can write after the writer has ended, and
# they have opened the volume again.
SIZE=16M
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/program-functions.sh


start_nodes clients=one
start_host_proxy alpha
start_host_proxy beta
alpha=$(proxy_uri_of alpha) beta=$(proxy_uri_of beta)

# The connections of one process are one writer.
require_command fio
fio --name=threads --ioengine=nbd --uri="$beta" --thread --numjobs=4 \
  --offset=4M --offset_increment=1M --size=1M --rw=randwrite --iodepth=8 \
  --verify=crc32c --verify_state_save=0

start_program reader "$alpha"
does reader 'get(1)' zeros
start_program guest "$alpha"
does guest 'put(1, "guest")'
does reader 'get(1)' guest

# The guest only reads meanwhile, which its proxy may do without the node.
begins guest 'read_forever()'
start_program here "$alpha"
start_program there "$beta"
start_program plain "$(node_uri a)"
for name in here there plain; do
  begins $name "put(1, '$name')"
done
does reader 'get(1)' guest
for name in here there plain; do
  ends_with $name EPERM
  does $name 'get(1)' guest
done
wait_grep "process ${program_pid[guest]} on .* is writing.*duetctl take" \
  "$dir/alpha.log" || fail 'the refusal on the same host is not reported'
wait_grep 'has used the volume since .*still running.*duetctl take' \
  "$dir/beta.log" || fail 'the refusal on the other host is not reported'
wait_grep 'are refused: another program is writing.*held by' "$dir/a.log" ||
  fail 'the refusal without a proxy is not reported'
[[ $(send_claim "$beta" try) == *state=refused*still_running* ]] ||
  fail 'a starting guest takes the volume'
still_waits guest

# A second writer waits for a writer that is killed.  A refusal outlasts it.
start_program next "$beta"
begins next 'put(1, "next")'
kill_program guest
ends_with next ok
end_program next
does there 'put(1, "there")' EPERM
end_program there
start_program there "$beta"
does there 'put(1, "there")'

# The same on one host.
start_program next "$beta"
begins next 'put(1, "next")'
end_program there
ends_with next ok

# A writer that closes the volume after a reload has ended, although its process
# lives on.  It counts as new when it opens the volume again.
"$BUILD/duetproxy" --reload="${pid[beta]}" || fail 'the reload failed'
does next 'h.shutdown()'
start_program between "$alpha"
does between 'put(1, "between")'
end_program between
does next "connect('$beta')"
does next 'get(1)' between
does next 'put(1, "next")'

# The administrator's command replaces a running writer, also on its own host.
[[ $(send_claim "$beta" take) == *state=done* ]] || fail 'take is refused'
start_program last "$beta"
does last 'put(1, "last")'
does next 'put(1, "next")' EPERM
[[ $(send_claim "$alpha" take) == *state=done* ]] || fail 'take is refused'
does last 'put(1, "last")' EIO
identical
