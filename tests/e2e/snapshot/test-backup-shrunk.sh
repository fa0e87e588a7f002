#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A rollback shrinks a volume to a size that is no multiple of 512, and the
# volume grows again.  The chain of backups keeps no data of the lost part.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd
SIZE=9000001

run ()
{
  ctl a "$@" || fail "$*: $(cat "$dir/says")"
}

# save NAME OPTION...
save ()
{
  run snapshot create "$1"
  run backup "$1" "$dir/$1.qcow2" --from="$(node_uri a)" "${@:2}"
}

start_nodes
choose_primary a
run snapshot create small
run resize 9M
nbdsh "$(node_uri a)" 'h.pwrite(b"x" * 9437184, 0)'
save large
run snapshot rollback small --from="$(node_uri a)"
save shrunk --since=large
run resize 9M
save grown --since=shrunk
qemu-img compare -f qcow2 -F raw "$dir/grown.qcow2" \
  "$(node_uri a)/snapshot/grown" > "$dir/says" || fail "$(cat "$dir/says")"
