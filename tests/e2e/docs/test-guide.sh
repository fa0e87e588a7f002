#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The README's two nodes and docs/by-hand.md work as written: on one machine,
# and on two hosts and a client, of which one host loses its power.  The
# commands for a kernel with nbd run in test-kernel-guide.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/guide-functions.sh

[ -z "$SAN" ] || skip 'the packages are not sanitized'
require_command dpkg-buildpackage dh psktool nbdfuse mkfs.ext4 losetup fio \
  qemu-img
[ -e /dev/fuse ] && losetup --find > /dev/null 2>&1 ||
  skip 'no FUSE or no loop devices here'

# In the place of the kernel's client, a client of the proxy's socket.
run_kernel_block ()
{
  ! grep -q '^umount' "$1" || end_load
}

end_load ()
{
  is_alive "$load" || fail "no load: $(cat "$dir/load.out")"
  touch "/proc/${init[gamma]}/root/tmp/upgraded"
  wait "$load" || fail "the upgrade was noticed: $(cat "$dir/load.out")"
}

# While both nodes go to another version.
after_newer ()
{
  ask_proxy '
import os, time
while not os.path.exists("/tmp/upgraded"):
  for i in range(64):
    h.pwrite(b"load" * 1024, 1 << 20 | i << 12)
  assert h.pread(64 << 12, 1 << 20) == b"load" * 65536
  time.sleep(0.2)
' > "$dir/load.out" 2>&1 &
  load=$!
  tracked+=("$load")
}

after_cut () { write_cut; }
after_return () { read_cut; }

blocks_of_guide "$dir/guide"
copy_sources
make_machines alpha beta gamma
make_scp
run_blocks "$dir/guide"
for name in alpha beta; do
  [ "$(on_machine "$name" duetctl -s /run/duet/disk/control status --json |
       jq .replaced)" = false ] || fail "$name runs the old version"
  # Alpha has booted since the installation, and beta has not.
  for timer in duet-monitor.timer duet-verify.timer; do
    on_machine "$name" systemctl is-active $timer || fail "$name: no $timer"
  done
done
read_cut
same_images "$hosts_dir"/{alpha,beta}/disk/disk.img ||
  fail 'the data files differ'
