#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A pair and a mirror of the release dabd9366 are upgraded one machine at a
# time, in both orders, and keep all states.  Each side connects in turn.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/release-functions.sh

CACHE= # the older release does not know it

build_older dabd9366 "${programs[@]/#/build/}"
mkdir -p "$hosts_dir/pve/nodes/beta/qemu-server"
echo 'memory: 512' > "$hosts_dir/pve/nodes/beta/qemu-server/100.conf"
start_sites

for order in 'gamma alpha beta' 'alpha beta gamma'; do
  volumes=()
  for name in $order; do
    install_from "$name" "$older"
  done
  volumes=(vm1 vm-100-disk-0)
  for volume in "${volumes[@]}"; do
    succeeds alpha create "$volume" 8M --peer-via=ssh
  done
  add=(alpha mirror add offsite --to=gamma --retain=daily=60)
  succeeds "${add[@]}"
  new_state 1
  first=$(states vm1 state)
  guest=$(states vm-100-disk-0 state)
  pattern=2
  for name in $order; do
    install_from "$name" "$BUILD"
    new_state $((++pattern))
    succeeds gamma mirror add offsite --from=alpha --from=beta --retain=daily=60
    succeeds gamma mirror sync offsite
    mirror_is_well alpha beta gamma
    succeeds "${add[@]}"
    succeeds beta mirror verify offsite
    state_has vm1 "$first" 1
    newest_has vm1 "read -P $pattern 0 1M"
  done
  succeeds gamma mirror verify offsite
  says '4 of 4 states match'

  reinstall_mirror gamma
  succeeds gamma mirror promote offsite --state="$guest" --volumes=vm-100-disk-0
  on_machine gamma grep -x 'memory: 512' \
    /var/lib/duet-mirror/offsite/recovered/qemu-server/100.conf
  succeeds gamma mirror promote offsite --undo --yes
  succeeds alpha mirror remove offsite
  succeeds gamma mirror remove offsite --data --yes
  for volume in "${volumes[@]}"; do
    succeeds alpha delete "$volume" --data --yes --peer-via=ssh
  done
done
