#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# After a large copy, the primary and the proxy return their memory to the
# system, and the primary's extra threads exit.  This happens although the
# client stays connected and keeps sending small requests.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
[ -z "$SAN" ] || skip 'sanitizers keep freed memory'

MOST_KIB=$((64 << 10))

# resident NAME: prints the resident memory of NAME in KiB.
resident ()
{
  awk '/^VmRSS/ { print $2 }' "/proc/${pid[$1]}/status"
}

count_threads ()
{
  find "/proc/${pid[$first]}/task" -mindepth 1 -maxdepth 1 | wc -l
}

start_nodes
start_proxy
nbdsh "$proxy_uri" "
data = [nbd.Buffer (2 << 20) for _ in range (32)]
for i in range (32):
    h.pwrite (b'x' * (2 << 20), i << 21)
for _ in range ($(short_or_long 5 20)):
    for i, part in enumerate (data):
        h.aio_pread (part, i << 21, completion=lambda error: 1)
    while h.aio_in_flight () > 0:
        h.poll (-1)
open ('$dir/copied', 'w').close ()
while not os.path.exists ('$dir/over'):
    h.pwrite (b'y' * 4096, 0)
    time.sleep (0.002)
assert h.pread (2, 4095) == b'yx'" &
client=$!
tracked+=("$client")
wait_for 100 "[ -e '$dir/copied' ] || ! is_alive $client"
[ -e "$dir/copied" ] || fail 'the client saw an error'
wait_primary
echo "after the copy: $(resident "$first") KiB, proxy $(resident proxy) KiB"
wait_for 40 '[ "$(resident "$first")" -lt $MOST_KIB ]' ||
  fail "the primary keeps $(resident "$first") KiB"
wait_for 40 '[ "$(resident proxy)" -lt $MOST_KIB ]' ||
  fail "the proxy keeps $(resident proxy) KiB"
echo "then: $(resident "$first") KiB, proxy $(resident proxy) KiB"
wait_for 90 '[ "$(count_threads)" -le 64 ]' ||
  fail "the primary keeps $(count_threads) threads"
touch "$dir/over"
wait "$client" || fail 'the client saw an error'
if grep 'lost: ' "$dir/proxy.log"; then
  fail 'the session was lost'
fi
