#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The short form of `make hosts TOUR=killed`: while a guest writes, the pair
# gets a witness.  A host then loses its network, and acknowledges no write.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/guide-functions.sh

[ -z "$SAN" ] || skip 'the packages are not sanitized'
require_root
require_command dpkg-buildpackage dh qemu-system-x86_64 qemu-img psktool ip \
  /lib/systemd/systemd /usr/sbin/sshd etcd openssl ss
findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'

copy_sources
in_copy make deb > "$dir/deb.out" 2>&1 || fail "$(tail -n 20 "$dir/deb.out")"
PVE_SRC='' tests/hosts/run.py "$dir/duet/build/deb" --seed=1 --tour=killed \
  --volumes=2 --cuts=0 \
  --changes add_witness --logs="$BUILD/hosts"
