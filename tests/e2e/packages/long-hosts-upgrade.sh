#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Whole hosts with the packages of 0.4 and of 0.5 are upgraded one at a time,
# while guests write.  create, delete, rename, pool and apply work from both
# hosts meanwhile.  Afterwards, a host can be replaced, or the pair can grow.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/release-functions.sh

require_root
require_command qemu-system-x86_64 qemu-img psktool ip /lib/systemd/systemd \
  /usr/sbin/sshd
findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'

make_packages
for release in 0.4 0.5; do
  build_older_packages "$release"
  PVE_SRC='' tests/hosts/run.py "$dir/duet/build/deb" --seed=2 --cuts=0 \
    --upgrade-from="$older/deb" --logs="$BUILD/hosts"
done
PVE_SRC='' tests/hosts/run.py "$dir/duet/build/deb" --seed=4 --cluster \
  --seconds=0 --upgrade-from="$older/deb" --logs="$BUILD/hosts"
