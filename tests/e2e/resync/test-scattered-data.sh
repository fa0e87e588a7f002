#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A verify, a full resync and a new copy read only the data of a thin volume,
# and not the holes around its small extents.
SIZE=256G
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

extents=200
data=$((extents << 16))

# reads_data TIMES NODE COMMAND...: NODE reads the data at most TIMES, and a
# half more for other files.
reads_data ()
{
  local before bytes
  before=$(bytes_read "$2")
  "${@:3}"
  bytes=$(($(bytes_read "$2") - before))
  echo "$3: node $2 has read $bytes bytes for $data"
  [ "$bytes" -le $(($1 * data + data / 2)) ] || fail 'holes were read'
}

verify ()
{
  ctl a verify || fail "$(cat "$dir/says")"
}

full_resync ()
{
  ctl a resync --full --yes || fail "$(cat "$dir/says")"
  wait_insync 120
}

new_copy ()
{
  kill_node b
  rm -r "$dir"/b.img*
  nbdsh "$proxy_uri" "h.pwrite(b'x', 0)"
  start_node b
  wait_insync 120
}

start_node a
start_node b
wait_insync
choose_primary a
start_proxy
nbdsh "$proxy_uri" "
import os, random
for block in random.Random(1).sample(range((255 << 30) >> 12), $extents):
    h.pwrite(os.urandom(1 << 16), block << 12)
h.flush()"

reads_data 1 a verify
reads_data 1 b verify
reads_data 2 b full_resync # which begins with a verify
reads_data 1 a new_copy
verify
