#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Clients of duetproxy can use TLS with a pre-shared key or certificates, as
# with nbdkit.  Large and small requests transfer the right data.  Clients
# without TLS are refused, unless --tls=on allows them.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxy-functions.sh
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/tls-functions.sh
require_command certtool

# by_tls URI CODE: like nbdsh, but URI may name local key files.
by_tls ()
{
  timeout 100 /usr/bin/python3 -c "
import nbd, os, sys, time
h = nbd.NBD ()
h.set_uri_allow_local_file (True)
h.connect_uri (sys.argv[1])
$2" "$1"
}

# exercise URI
exercise ()
{
  by_tls "$1" "
assert h.get_tls_negotiated ()
$large_and_small"
}

start_server a
new_psk "$dir/key"
new_psk "$dir/wrong"
at="127.0.0.1:${nbd_port[a]}"
start_duetproxy proxy --tls-psk="$dir/key" -i 127.0.0.1 \
  -p "${nbd_port[a]}" "node=$(server_uri a)"
exercise "nbds://duet@$at/?tls-psk-file=$dir/key"
for uri in "nbd://$at" "nbds://duet@$at/?tls-psk-file=$dir/wrong"; do
  if by_tls "$uri" '' 2> /dev/null; then
    fail "$uri was accepted"
  fi
done
# A TLS session cannot be passed to a new process.  So a live upgrade is
# refused, and the client stays connected.
by_tls "nbds://duet@$at/?tls-psk-file=$dir/key" "
import signal
os.kill (${pid[proxy]}, signal.SIGUSR2)
while 'a client uses TLS' not in open ('$dir/proxy.log').read ():
    time.sleep (0.01)
h.pread (512, 0)"
stop_nbdkit proxy

new_pki
start_duetproxy proxy --tls-certificates="$dir/pki" --tls-verify-peer \
  --tls=on -i 127.0.0.1 -p "${nbd_port[a]}" "node=$(server_uri a)"
exercise "nbds://$at/?tls-certificates=$dir/pki"
nbdsh "nbd://$at" 'h.pread (512, 0)'
rm "$dir/pki/client-cert.pem" "$dir/pki/client-key.pem"
if by_tls "nbds://$at/?tls-certificates=$dir/pki" 'h.pread (512, 0)' \
     2> /dev/null; then
  fail 'a client without a certificate was accepted'
fi
stop_nbdkit proxy
