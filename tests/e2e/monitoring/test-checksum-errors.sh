#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The status and the metrics show the checksums and their errors, in the data
# and in a snapshot.  The host's check names the disk, although all is repaired.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/snapshot-functions.sh
. tests/e2e/lib/http-functions.sh

require_command curl
SIZE=8M

# shows NAME TEXT: the line about the checksums in the status.
shows ()
{
  wait_for 20 "ctl $1 status; grep -q '^checksums   $2' '$dir/says'" ||
    fail "$(cat "$dir/says")"
}

list ()
{
  DUET_CONF_DIR=$dir/conf DUET_NODE=here "$DUETCTL" list \
    > "$dir/says" 2>&1 || true
}

mkdir "$dir/conf"
printf '%s\n' 'node=here 127.0.0.1' 'node=there 127.0.0.2' insecure=yes \
  size=$SIZE "control=$dir/a.ctl" "file=$dir/a.img" > "$dir/conf/vm.conf"
start_node a checksums=yes "$(http_of a)"
start_node b checksums=no
wait_insync
choose_primary a
fill "$(node_uri a)" a 0 4
snapshot a create old
fill "$(node_uri a)" b 0 2
shows a 'on, all data is covered$'
shows b 'off: .'
list
! grep 'wrong bytes' "$dir/says" || fail 'a warning without an error'

echo 'a block of the data'
change_byte "$dir/a.img" $((3 << 20))
contains "$(node_uri a)" 0 bbaa
shows a 'on, all data is covered; errors since the start: 1$'

echo 'old content'
change_byte "$dir/a.img.snapshots/$(snapshots_of a .id).old" $((1 << 20))
! nbdsh "$(node_uri a)/snapshot/old" 'h.pread (2 << 20, 0)' 2> /dev/null ||
  fail 'wrong data is served'
wait_grep 'the snapshot "old" was fetched' "$dir/a.log" ||
  fail 'the snapshot is not repaired'
snapshot_contains a old 0 aaaa

[ "$(metric a duet_checksum_errors_total)" = 2 ] &&
  [ "$(metric a duet_checksums_on)" = 1 ] ||
  fail "$(http_get a metrics | grep checksum)"
list
grep -q "$dir.*wrong bytes (checksum errors: 2, in vm)" "$dir/says" ||
  fail "$(cat "$dir/says")"
