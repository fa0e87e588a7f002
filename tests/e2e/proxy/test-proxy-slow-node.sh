#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A live node that reads slowly keeps its session.  The proxy does not mistake a
# TCP zero window for a dead network path, even if it outlasts the timeout for a
# dead path.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

free_port port
# shellcheck disable=SC2154 # set by free_port
start_nbdkit slow -i 127.0.0.1 -p "$port" -t 1 --filter=delay memory 64M \
  wdelay=1600ms
start_proxy_to proxy "nbd://127.0.0.1:$port" -- timeout=100 connections=1
nbdsh "$proxy_uri" '
data = nbd.Buffer.from_bytearray (bytearray (8 << 20))
cookies = [h.aio_pwrite (data, i * (8 << 20)) for i in range (4)]
while h.aio_in_flight () > 0:
  h.poll (-1)
assert all (h.aio_command_completed (cookie) for cookie in cookies)'
! grep 'lost: ' "$dir/proxy.log" || fail 'the proxy closed the session'
