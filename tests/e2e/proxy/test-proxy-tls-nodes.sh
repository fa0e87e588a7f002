#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The proxy connects to nodes by TLS with certificates.  Large and small
# requests transfer the right data.  A node with a certificate for another name
# is not used.  The log gives the reason for each failed connection.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxy-functions.sh
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/tls-functions.sh
require_command certtool

at="127.0.0.1:${nbd_port[a]}"

# start_tls_server OPTION...: starts nbdkit's file plugin as a node, at $at.
start_tls_server ()
{
  local preload=()
  start_nbdkit a -i 127.0.0.1 -p "${nbd_port[a]}" "$@" file "$dir/disk"
}

# expect_refusal URI TEXT: a proxy for the node at URI must log TEXT.
expect_refusal ()
{
  rm -f "$dir/refused.log"
  start_proxy_to refused "$1"
  wait_for 20 "grep -qF '$2' '$dir/refused.log'" ||
    fail "$1: $(cat "$dir/refused.log")"
  stop_nbdkit refused
}

truncate -s "$SIZE" "$dir/disk"
new_pki
uri="nbds://$at/?tls-certificates=$dir/pki"

start_tls_server --tls=require --tls-certificates="$dir/pki" --tls-verify-peer
start_proxy_to proxy "$uri"
nbd_python "$large_and_small"
stop_nbdkit proxy
expect_refusal "$uri&tls-hostname=other.example" \
  'cannot be reached: its certificate is for another name'
expect_refusal "nbd://$at" 'refused: it requires TLS: write node=nbds://'
expect_refusal "nbds://$at/?tls-certificates=$dir/none" \
  "cannot be reached: $dir/none/ca-cert.pem: "
# No authority, no proxy.  libnbd's default folders would supply one.
if [ ! -e /etc/pki/libnbd ]; then
  ! HOME=$dir timeout 20 "$BUILD/duetproxy" -f -U "$dir/x.sock" \
      node="nbds://$at" 2> "$dir/says" || fail 'a proxy accepts any server'
  grep -q 'nothing can verify this server' "$dir/says" ||
    fail "$(cat "$dir/says")"
fi
! "$DUETCTL" backup one "$dir/one.qcow2" \
  --from="nbds://$at/?tls-certificates=$dir/none" 2> "$dir/says" &&
  grep -q 'nothing can verify this server' "$dir/says" ||
  fail "$(cat "$dir/says")"
rm "$dir/pki/client-cert.pem" "$dir/pki/client-key.pem"
expect_refusal "$uri" 'refused: '
stop_nbdkit a
start_tls_server
expect_refusal "$uri" 'cannot be reached: it has no TLS'
stop_nbdkit a

# A unix socket has no host name, but its certificate is verified too.
preload=()
start_nbdkit a -U "$dir/a.sock" --tls=require \
  --tls-certificates="$dir/pki" file "$dir/disk"
mkdir "$dir/other"
new_ca other/ca-cert
expect_refusal "nbds+unix:///?socket=$dir/a.sock&tls-certificates=$dir/other" \
  'cannot be reached: its certificate'
