#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes and proxies refuse to start with an NBD port that other machines can use
# without a key.  With insecure=yes, check, list, the status and the log warn.
# A key makes TLS required.  The test runs in a network namespace of its own.
if [ -z "${OWN_NETWORK:-}" ] && unshare -rn true 2> /dev/null; then
  OWN_NETWORK=1 exec unshare -rn "$0"
fi
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/tls-functions.sh
[ -n "${OWN_NETWORK:-}" ] || skip 'no network namespaces here'
PATH=$PATH:/usr/sbin
require_command ip certtool nbdinfo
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

# is_refused ADVICE COMMAND...: it fails with the warning and ADVICE.
is_refused ()
{
  ! timeout 20 "${@:2}" > "$dir/out" 2>&1 || fail "accepted: ${*:2}"
  expect yes "${*:2}" "$dir/out"
  grep -q -e "$1.*insecure=yes" "$dir/out" || fail "$(cat "$dir/out")"
}

# ----------------------------------------------------------- configuration

export DUET_CONF_DIR=$dir/conf DUET_NODE=alpha
mkdir "$dir/conf"

# conf_warns yes|no LINE...
conf_warns ()
{
  local command
  printf '%s\n' "${@:2}" > "$dir/conf/disk.conf"
  if [ "$1" = yes ]; then
    is_refused 'add the line nbd-tls-psk=FILE' "$DUETCTL" check
    echo insecure=yes >> "$dir/conf/disk.conf"
  fi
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
conf_warns no "${nodes[@]}" "nbdkit=--tls-psk=$dir/psk"
conf_warns no "${nodes[@]}" "nbd-tls-certificates=$dir"
conf_warns no 'node=alpha 127.0.0.1' 'node=beta ::1'

! "$DUETCTL" create new 1M 2> "$dir/out" || fail 'created without pair.conf'
grep -q 'duetctl setup' "$dir/out" || fail "$(cat "$dir/out")"
printf '%s\n' "${nodes[@]}" > "$dir/conf/pair.conf"
is_refused 'add the line nbd-tls-psk=FILE' "$DUETCTL" create new 1M
rm "$dir/conf/pair.conf"
conf_warns no "${nodes[@]}" "nbd-tls-psk=$dir/psk"

# ----------------------------------------------------------------- servers

# node_warns yes|no OPTION...: with these options of nbdkit.
node_warns ()
{
  local node=("${@:2}" "$DUET" file="$dir/a.img" size=1M peer=none
              control="$dir/a.ctl")
  rm -f "$dir"/a.{log,img*}
  if [ "$1" = yes ]; then
    is_refused 'add --tls-psk=FILE' env "${preload[@]}" "$NBDKIT" \
      --exit-with-parent "${node[@]}"
    [ ! -e "$dir/a.img" ] || fail 'a refused node has created its data'
    node+=(insecure=yes)
  fi
  start_nbdkit a "${node[@]}"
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
node_warns yes -i 127.0.0.1 --ip-a 192.0.2.1
node_warns yes --tls=require --tls-psk="$dir/psk" --tls=off
node_warns yes --tls=on --tls-psk="$dir/psk"
node_warns yes --tls=require --tls-certificates="$dir"
node_warns no --tls=require --tls-certificates="$dir" --tls-verify-peer
node_warns no --tls require --tls-psk "$dir/psk"
node_warns no --tls-psk="$dir/psk"
node_warns no -i 127.0.0.1
node_warns no -U "$dir/a.sock"

# proxy_warns yes|no OPTION...
proxy_warns ()
{
  local program=("$BUILD/duetproxy" -f) words=("${@:2}" node="$(node_uri a)")
  rm -f "$dir/proxy.log"
  if [ "$1" = yes ]; then
    is_refused 'add --tls-psk=FILE' "${program[@]}" "${words[@]}"
    words+=(insecure=yes)
  fi
  start_duetproxy proxy "${words[@]}"
  stop_nbdkit proxy
  expect "$1" "the proxy with ${*:2}" "$dir/proxy.log"
}

proxy_warns yes
proxy_warns yes -p 10809
proxy_warns yes --tls=on --tls-psk="$dir/psk"
proxy_warns no -p 10809 -i 127.0.0.1
proxy_warns no -p 10809 --tls-psk="$dir/psk"

# A port of nbd-listen= counts too.
is_refused 'add --tls-psk=FILE' env "${preload[@]}" "$NBDKIT" -f "$DUET" \
  file="$dir/a.img" peer=none nbd-listen=127.0.0.1:10809,192.0.2.1:10809

# --------------------------------------------------- a key makes TLS required

# needs_key PORT
needs_key ()
{
  local plain=nbd://192.0.2.1:$1
  ! nbdinfo --size "$plain" || fail "$plain is served without a key"
  ! nbdinfo --list "$plain" || fail "$plain lists its exports without a key"
  nbdinfo --size "nbds://duet@192.0.2.1:$1/?tls-psk-file=$dir/psk"
}

start_nbdkit a --tls-psk="$dir/psk" "$DUET" file="$dir/a.img" size=1M peer=none
needs_key 10809
start_duetproxy proxy -p 10810 --tls-psk="$dir/psk" \
  node="nbds://duet@192.0.2.1/?tls-psk-file=$dir/psk"
needs_key 10810
stop_nbdkit proxy
