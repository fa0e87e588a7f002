#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The short form of `make hosts`: guests on two whole hosts keep their data
# through power cuts in and after a step, and all volumes return to two copies.
# The long form adds random steps and faults.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/guide-functions.sh

[ -z "$SAN" ] || skip 'the packages are not sanitized'
require_root
require_command dpkg-buildpackage dh qemu-system-x86_64 qemu-img psktool ip \
  /lib/systemd/systemd /usr/sbin/sshd
findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'

copy_sources
in_copy make deb > "$dir/deb.out" 2>&1 || fail "$(tail -n 20 "$dir/deb.out")"

run ()
{
  PVE_SRC='' tests/hosts/run.py "$dir/duet/build/deb" --logs="$BUILD/hosts" "$@"
}

run --seed=2 --plan power_cut template:after:both create:during:both
[ -z "${LONG:-}" ] ||
  run --seed=5 --rounds=3 --changes --faults shutdown reboot power_cut \
    power_cut_of_all isolation cut_link pull_cable full_disk full_disks
