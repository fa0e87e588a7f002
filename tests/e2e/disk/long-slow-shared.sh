#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Twenty volumes and a backup job share one hard disk on each host.  All guests
# write scattered blocks at the same time, without a flush.  No copy is given
# up.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

volumes=$(seq 20)
for host in a b; do
  create_disk $host ext4 1G 64
done
head -c 64M /dev/zero > "$dir/a.disk/archive"
for n in $volumes; do
  for host in a b; do
    free_port "port_$host"
  done
  for host in a b; do
    own=port_$host other=port_$(peer_of $host)
    start_plugin "$host$n" --unix="$dir/$host$n.sock" size=32M dead=3s \
      file="$dir/$host.disk/$n.img" control="$dir/$host$n.ctl" \
      listen="127.0.0.1:${!own}" peer="127.0.0.1:${!other}" durability=flush
  done
  wait_for 30 "is_insync a$n && is_insync b$n" || fail "$n is not in sync"
  start_proxy_to "proxy$n" "$(proxy_uri_of "a$n")" "$(proxy_uri_of "b$n")" -- \
    timeout=$silence_ms
done

slow_disk a 8
slow_disk b 8
while [ ! -e "$dir/done" ]; do
  dd if="$dir/a.disk/archive" of=/dev/null bs=64k iflag=direct status=none
done &
tracked+=($!)
guests=()
for n in $volumes; do
  nbdsh "$(proxy_uri_of "proxy$n")" '
import random
for block in random.sample(range(4096), 200):
    h.pwrite(os.urandom(4096), block * 8192)' &
  guests+=($!)
done
tracked+=("${guests[@]}")
for guest in "${guests[@]}"; do
  wait "$guest" || fail 'a guest has got an error'
done
touch "$dir/done"

! grep -E 'ten times dead=|: (solo|failed)' "$dir"/[ab][0-9]*.log ||
  fail 'a copy was given up'
slow_disk a 0
slow_disk b 0
for n in $volumes; do
  wait_for 30 "is_insync a$n && is_insync b$n" || fail "$n is not in sync"
  cmp "$dir"/{a,b}".disk/$n.img" || fail "the copies of $n differ"
done
