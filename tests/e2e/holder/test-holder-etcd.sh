#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With arbiter=etcd and clients=one, the holder's host is cut off from the
# network.  The other host takes the volume over without an admin command.  A
# write that the first host tried in the meantime fails when the network is
# back.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/etcd-functions.sh

require_command qemu-io

# write_through PROXY PATTERN [SECONDS]
write_through ()
{
  timeout "${3:-30}" qemu-io -f raw -c "write -P $2 0 64k" \
    "nbd+unix:///?socket=$dir/$1.sock" > "$dir/$1.out" 2>&1
}

make_network 1
start_etcd
node_args+=(clients=one insecure=yes)
restart_node a
restart_node b
wait_insync
# A local socket of the other host's node would bypass the cut.
at c1 start_duetproxy alpha -U "$dir/alpha.sock" state="$dir/alpha.state" \
  node="$(proxied_uri a)" node="$(node_uri b)"
at c2 start_duetproxy beta -U "$dir/beta.sock" state="$dir/beta.state" \
  node="$(proxied_uri b)" node="$(node_uri a)"

# This qemu-io stays connected, and reads its commands from a FIFO.
mkfifo "$dir/commands"
qemu-io -f raw "nbd+unix:///?socket=$dir/alpha.sock" < "$dir/commands" \
  > "$dir/said" 2>&1 &
tracked+=("$!")
exec {commands}> "$dir/commands"
echo 'write -P 1 0 64k' >&"$commands"
wait_for 20 "grep -q 'wrote 65536' '$dir/said'" || fail "$(cat "$dir/said")"

isolate a c1
echo 'write -P 2 0 64k' >&"$commands"
start_ms=$(now_ms)
write_through beta 3 || fail "no automatic takeover: $(cat "$dir/beta.out")"
echo "taken over after $(($(now_ms) - start_ms)) ms"
! grep -q 'failed' "$dir/said" || fail 'an error before the network is back'
[ "$(grep -c wrote "$dir/said")" = 1 ] || fail 'both hosts write'

repair_network
wait_for 30 "grep -q 'write failed: Input/output error' '$dir/said'" ||
  fail "the old host: $(cat "$dir/said")"
wait_insync 60
qemu-io -f raw -c 'read -P 3 0 64k' "nbd+unix:///?socket=$dir/beta.sock" \
  > "$dir/beta.out" 2>&1
! grep -i 'failed' "$dir/beta.out" ||
  fail 'the write of the new holder was lost'
identical
