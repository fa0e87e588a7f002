#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On a thin volume, zeroing holes needs no dirty bit and no sync, but still
# frees zeros that take space.  The bits and the memory of a large trim go by
# themselves.
SIZE=1T
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

bits ()
{
  "$DUETCTL" dump-meta "$dir/$1.img.duet" --json | jq .map.regions_set
}

syncs ()
{
  node_status "$1" .fdatasyncs
}

memory_mib ()
{
  awk '/^RssAnon/ { print int($2 / 1024) }' "/proc/$(cat "$dir/$1.pid")/status"
}

trim_all ()
{
  nbdsh "$proxy_uri" "
for i in range(1024):
    h.trim(1 << 30, i << 30)"
}

has_only_working_sets ()
{
  [ "$(bits a)" -le 256 ] && [ "$(bits b)" -le 256 ]
}

has_returned_memory ()
{
  [ "$(memory_mib a)" -lt $((most - 24)) ]
}

start_nodes
choose_primary a
start_proxy

# Zeros that take space look like a hole.
fallocate -o 5G -l 8M "$dir/b.img"
before=$(($(syncs a) + $(syncs b)))
trim_all
[ "$(bits a) $(bits b)" = '0 0' ] || fail 'holes have got dirty bits'
[ $(($(syncs a) + $(syncs b) - before)) -lt 8 ] || fail 'holes were synced'
[ "$(disk_kib b)" -lt 1024 ] || fail 'the trim has not freed the zeros'

nbdsh "$proxy_uri" "h.zero(8 << 20, 1 << 39, nbd.CMD_FLAG_NO_HOLE)"
[ "$(disk_kib b)" -ge 8192 ] || fail 'NO_HOLE has left a hole'
nbdsh "$proxy_uri" "h.trim(8 << 20, 1 << 39)"

# With data at both ends of each request, the trim dirties the whole volume.
nbdsh "$proxy_uri" "
for i in range(1024):
    h.pwrite(b'x' * 8192, max(0, (i << 30) - 4096))"
ctl a pause
trim_all
most=$(memory_mib a)
[ "$(bits a)" -gt 250000 ] || fail "the trim has set only $(bits a) bits"
ctl a resume
wait_insync 120
wait_for 60 has_only_working_sets
wait_for 60 has_returned_memory
[ "$(disk_kib b)" -lt 1024 ] || fail 'the backup has kept the space'
