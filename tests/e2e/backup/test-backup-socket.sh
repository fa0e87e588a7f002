#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With -s SOCKET, duetctl backup and snapshot rollback need no --from, because
# the node reports its NBD address.  This works with TCP, with a unix socket and
# with TLS, for which duetctl prefers AES.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/tls-functions.sh

require_command qemu-img qemu-nbd psktool certtool
SIZE=8M
psktool -u me -p "$dir/keys.psk" > /dev/null 2>&1
secure=(--tls=require --tls-psk="$dir/keys.psk")

# backup_at NAME: makes a backup, given only the control socket of node NAME.
# The backup must equal the node's data file.
backup_at ()
{
  ctl "$1" backup "$snapshot" "$dir/$snapshot-$1.qcow2" ||
    fail "$(cat "$dir/says")"
  qemu-img compare -f qcow2 -F raw "$dir/$snapshot-$1.qcow2" "$dir/$1.img" \
    > /dev/null || fail "the backup from node $1 differs"
}

start_node a
start_node b "${secure[@]}"
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(1000000), 12345)'
wait_insync
snapshot=day
ctl a snapshot create day || fail "$(cat "$dir/says")"
backup_at a
backup_at b
node_status b '.nbd[]' | grep -q "^nbds://me@127.0.0.1:${nbd_port[b]}/" ||
  fail "$(node_status b .nbd)"
GNUTLS_DEBUG_LEVEL=4 ctl b backup day "$dir/logged.qcow2"
grep -q 'Selected cipher suite: GNUTLS_AES' "$dir/says" ||
  fail "$(grep 'Selected cipher' "$dir/says")"

# With certificates, duetctl needs the CA certificate.  It is in the same folder
# as the server's certificate.
stop_node b
new_pki
start_node b --tls=require --tls-certificates="$dir/pki"
wait_insync
snapshot=noon
ctl a snapshot create noon || fail "$(cat "$dir/says")"
backup_at b

stop_node b
start_plugin b --unix="$dir/b sock" "${secure[@]}" file="$dir/b.img" \
  listen=127.0.0.1:"${link_port[b]}" peer=127.0.0.1:"${link_port[a]}" \
  control="$dir/b.ctl"
wait_insync
cp "$dir/a.img" "$dir/before"
snapshot=night
ctl a snapshot create night || fail "$(cat "$dir/says")"
backup_at b

nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(1000000), 12345)'
wait_for 10 '[ "$(node_status a .connections)" = 0 ]'
ctl a snapshot rollback night || fail "$(cat "$dir/says")"
cmp "$dir/a.img" "$dir/before"
