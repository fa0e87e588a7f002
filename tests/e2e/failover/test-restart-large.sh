#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Under the real units, the nodes of a large volume with scattered data survive
# the release of their maps, and restart without a comparison.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

scatter ()
{
  on_machine alpha /usr/bin/python3 -c "
import nbd, os
h = nbd.NBD()
h.connect_unix('/run/duetproxy/big.sock')
for i in range(600):
    h.pwrite(os.urandom(1 << 16), i * (3 << 30))
h.flush()"
}

# property HOST NAME: of the node's unit.
property ()
{
  on_machine "$1" systemctl show -P "$2" duet@big
}

mib_read ()
{
  on_machine alpha awk '/^rchar/ { print int($2 / 1048576) }' \
    "/proc/$(property alpha MainPID)/io"
}

has_only_working_set ()
{
  duetctl_at "$1" dump-meta /var/lib/duet/big.img.duet --json &&
    jq -e '.map.regions_set <= 256' "$dir/says"
}

start_hosts
duetctl_at alpha create big 2T --peer-via=ssh || fail "$(cat "$dir/says")"
scatter
for name in alpha beta; do
  wait_for 60 "has_only_working_set $name"
done
sleep 3 # the next poll releases the memory
for name in alpha beta; do
  [ "$(property $name NRestarts)" = 0 ] || fail "the node on $name has died"
done

duetctl_at alpha switchover big --to=alpha || fail "$(cat "$dir/says")"
scatter
before=$(mib_read)
duetctl_at beta restart big || fail "$(cat "$dir/says")"
mib=$(($(mib_read) - before))
[ $mib -lt 4 ] || fail "the primary has read $mib MiB for the restart"
