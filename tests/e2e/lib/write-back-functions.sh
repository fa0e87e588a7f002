# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# write-back-functions.sh: a volume with write-back=yes, whose programs use the
# proxy on $proxy_uri.  Sourced after functions.sh.

. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/program-functions.sh
. tests/e2e/lib/http-functions.sh

require_command curl
CLIENTS=one DURABILITY=flush

start_write_back_proxy ()
{
  start_proxy state="$dir/proxy.state" "$(http_of proxy)" "$@"
}

proxy_status ()
{
  http_get proxy status.json | jq -r "$1"
}

# await_grant PROGRAM: it writes to block 0 until its writes get early answers.
await_grant ()
{
  local program=$1
  wait_for 20 'does "$program" "put(0, \"grant\")" &&
               [ "$(proxy_status .write_back)" = true ]' ||
    fail 'the proxy gets no grant'
  note_ring
}

# note_ring: sets $ring to the proxy's file, which is deleted after the test.
note_ring ()
{
  ring=$(grep -om 1 '/dev/shm/duetproxy-.*' "/proc/${pid[proxy]}/maps")
  at_exit "rm -f $ring"
}

# writes_early PROGRAM BLOCK TEXT: the primary $first is frozen, and stays so.
writes_early ()
{
  await_grant "$1"
  wait_primary
  kill_node "$first" STOP
  does "$1" "write($2, '$3')"
  [ "$(proxy_status .backlog_bytes)" = 4096 ] || fail "$(proxy_status .)"
}

# block_of FILE BLOCK: prints the text that a program has written there.
block_of ()
{
  dd if="$1" bs=4096 skip="$2" count=1 status=none | tr -d '\0 '
}
