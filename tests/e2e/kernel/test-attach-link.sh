#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# attach succeeds only when /dev/duet/VOLUME leads to the volume's own device.
# Folders take the place of /sys/block and /dev, and the test plays udev.
. "$(dirname "$0")/../lib/functions.sh"
require_root

mkdir -p "$dir"/{bin,block/nbd{0,1},dev/duet,run/{duetproxy,systemd/system}}
cp -a /dev/null "$dir/dev"
touch "$dir"/dev/nbd{0,1} "$dir/run/duetproxy/disk.sock"
echo duet/other > "$dir/block/nbd0/backend"
echo 2048 > "$dir/block/nbd1/size"
# The volume's unit attaches nbd1.
cat > "$dir/bin/systemctl" << 'END'
#!/bin/sh
case $* in
  *is-active*duet-attach@*) [ -e /sys/block/nbd1/backend ] ;;
  *start*duet-attach@*) echo duet/disk > /sys/block/nbd1/backend ;;
esac
END
chmod +x "$dir/bin/systemctl"

attach ()
{
  PATH=$dir/bin:$PATH unshare -m sh -ec '
    mount --bind "$0/block" /sys/block
    mount -n --bind "$0/dev" /dev
    mount -n --bind "$0/run" /run
    exec "$1" attach disk' "$dir" "$DUETCTL" > "$dir/says" 2>&1
}

# The link is left from a time when the volume had nbd0.
ln -s ../nbd0 "$dir/dev/duet/disk"
! attach || fail "the link leads to another volume: $(cat "$dir/says")"
grep -q 'udev has not made /dev/duet/disk a link' "$dir/says" ||
  fail "$(cat "$dir/says")"

# udev corrects the link after the device is attached.
rm "$dir/block/nbd1/backend"
attach &
command=$!
tracked+=("$command")
wait_for 20 '[ -e "$dir/block/nbd1/backend" ]'
ln -sf ../nbd1 "$dir/dev/duet/disk"
wait "$command" && grep -q '^/dev/duet/disk is /dev/nbd1, ' "$dir/says" ||
  fail "$(cat "$dir/says")"
