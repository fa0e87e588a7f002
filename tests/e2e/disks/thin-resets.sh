#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On a real thin pool, the nodes recognize their data under other device
# numbers, and resets lose no acknowledged write.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

mount_after_boot ()
{
  load_lvm
  mount_thin_volumes beta duet
}

boot_disks
make_thin_pool 128M
make_file_systems 400M
start_pair
start_patient_proxy
resets_under_writes mount_after_boot

echo '--- the volume group is deactivated and activated'
stop_pair
in_guest 'umount /var/lib/duet /var/lib/beta && vgchange -an pve'
mount_thin_volumes duet beta
start_pair
"$WRITER" verify "$proxy_uri" "$dir/writer.state"
expect_no_complaint
stop_pair
stop_guest
