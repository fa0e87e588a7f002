#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If other machines can use an NBD port without a key, check, list, the status
# and the log warn.  The pair.conf that duetctl proposes has both keys.  The
# test runs in a network namespace of its own.
if [ -z "${OWN_NETWORK:-}" ] && unshare -rn true 2> /dev/null; then
  OWN_NETWORK=1 exec unshare -rn "$0"
fi
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/tls-functions.sh
[ -n "${OWN_NETWORK:-}" ] || skip 'no network namespaces here'
PATH=$PATH:/usr/sbin
require_command ip certtool
ip link set lo up
ip address add 192.0.2.1/32 dev lo

warning='needs no key, so anybody who reaches it can read and write'
new_psk "$dir/psk"

# expect yes|no WHAT FILE: does FILE have the warning?
expect ()
{
  local found=no
  ! grep -q "$warning" "$3" || found=yes
  [ $found = "$1" ] || fail "$2: warning: $found: $(cat "$3")"
}

# ----------------------------------------------------------- configuration

export DUET_CONF_DIR=$dir/conf DUET_NODE=alpha
mkdir "$dir/conf"

# conf_warns yes|no LINE...
conf_warns ()
{
  local command
  printf '%s\n' "${@:2}" > "$dir/conf/disk.conf"
  for command in check list 'list --json'; do
    # shellcheck disable=SC2086 # a command and its option
    "$DUETCTL" $command > "$dir/out" 2>&1 || fail "$(cat "$dir/out")"
    expect "$1" "$command with ${*:2}" "$dir/out"
  done
}

nodes=('node=alpha 192.0.2.1' 'node=beta 192.0.2.2' "tls-psk=$dir/psk")
conf_warns yes "${nodes[@]}"
conf_warns yes 'node=alpha alpha.example'
conf_warns yes "${nodes[@]}" nbdkit=--tls=on "nbdkit=--tls-psk=$dir/psk"
conf_warns no "${nodes[@]}" nbdkit=--tls=require "nbdkit=--tls-psk=$dir/psk"
conf_warns no "${nodes[@]}" "nbd-tls-certificates=$dir"
conf_warns no 'node=alpha 127.0.0.1' 'node=beta ::1'

! "$DUETCTL" create new 1M 2> "$dir/out" || fail 'created without pair.conf'
grep -q 'duetctl setup' "$dir/out" || fail "$(cat "$dir/out")"
conf_warns no "${nodes[@]}" "nbd-tls-psk=$dir/psk"

# ----------------------------------------------------------------- servers

# node_warns yes|no OPTION...: with these options of nbdkit.
node_warns ()
{
  rm -f "$dir/a.log"
  start_nbdkit a "${@:2}" "$DUET" file="$dir/a.img" size=1M peer=none \
    control="$dir/a.ctl"
  ctl a status || fail "$(cat "$dir/says")"
  stop_node a
  expect "$1" "status with ${*:2}" "$dir/says"
  expect "$1" "log with ${*:2}" "$dir/a.log"
}

new_ca ca-cert
new_cert server-cert ca-cert tls_www_server
mv "$dir/server-cert.key" "$dir/server-key.pem"
node_warns yes
node_warns yes -i 192.0.2.1
node_warns yes --tls=on --tls-psk="$dir/psk"
node_warns yes --tls=require --tls-certificates="$dir"
node_warns no --tls=require --tls-certificates="$dir" --tls-verify-peer
node_warns no --tls require --tls-psk "$dir/psk"
node_warns no -i 127.0.0.1
node_warns no -U "$dir/a.sock"

# proxy_warns yes|no OPTION...
proxy_warns ()
{
  rm -f "$dir/proxy.log"
  start_duetproxy proxy "${@:2}" node="$(node_uri a)"
  stop_nbdkit proxy
  expect "$1" "$PROXY with ${*:2}" "$dir/proxy.log"
}

for PROXY in program plugin; do
  proxy_warns yes -p 10809
  proxy_warns no -p 10809 -i 127.0.0.1
  proxy_warns no -p 10809 --tls=require --tls-psk="$dir/psk"
done
