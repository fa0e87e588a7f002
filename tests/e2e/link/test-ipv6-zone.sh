#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The proxy reaches a node at a link-local IPv6 address.  It accepts the zone in
# URI form (%25eth0), in the usual form (%eth0), and from VOLUME.conf.
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/volume-functions.sh

ip addr add fe80::d/64 dev lo nodad 2> /dev/null || skip 'no IPv6 here'

start_node a --ip-addr=fe80::d%lo peer=none insecure=yes
for zone in %25lo %lo; do
  start_proxy_to proxy "nbd://[fe80::d$zone]:${nbd_port[a]}"
  nbdsh "$proxy_uri" 'h.pwrite (b"x" * 4096, 0)' ||
    fail "no node at fe80::d$zone"
  stop_nbdkit proxy
done

mkdir "$dir/conf"
printf '%s\n' 'node=alpha fe80::d%lo' size=64M > "$dir/conf/disk.conf"
ln -s "$DUETCTL" "$dir/duet-start"
DUET_CONF_DIR=$dir/conf "$dir/duet-start" --print proxy disk > "$dir/command"
grep -qF 'node=nbd://\[fe80::d%25lo\]:10809/' "$dir/command" ||
  fail "$(cat "$dir/command")"
