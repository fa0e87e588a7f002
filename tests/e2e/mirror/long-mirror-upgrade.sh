#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A pair and a mirror with duetctl of the release dabd9366 are upgraded in both
# orders, and keep all states.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/release-functions.sh

build_older dabd9366 build/duetctl
mkdir -p "$hosts_dir/pve/nodes/beta/qemu-server"
echo 'memory: 512' > "$hosts_dir/pve/nodes/beta/qemu-server/100.conf"
start_sites
for volume in vm1 vm-100-disk-0; do
  succeeds alpha create $volume 8M --peer-via=ssh
done

for order in 'gamma alpha beta' 'alpha beta gamma'; do
  # This folder precedes /usr/bin in the search path.
  for name in $order; do
    cp "$older/duetctl" "$(root_of "$name")/usr/sbin"
  done
  add=(alpha mirror add offsite --to=gamma --retain=daily=60)
  succeeds "${add[@]}"
  new_state 1
  first=$(states vm1 state)
  guest=$(states vm-100-disk-0 state)
  pattern=2
  for name in $order; do
    rm "$(root_of "$name")/usr/sbin/duetctl"
    new_state $((++pattern))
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
done
